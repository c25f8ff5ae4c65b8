/* Decoding of an operation's body by its type. Private to operation.c. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_DECODE_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_DECODE_H

#include "broker/machine/operation.h"

/* Type and body are set; fills in the rest, which borrows from the body.
 * Errors: STATUS_MALFORMED. */
WARN_UNUSED enum status operation_body_decode(struct operation *operation);

/* operation_decode_pop.c */
WARN_UNUSED enum status operation_pop_decode(struct slice body, bool ordered,
                                             struct operation_pop *pop);
WARN_UNUSED enum status operation_ack_decode(struct slice body, struct operation_ack *ack);
WARN_UNUSED enum status operation_invisible_decode(struct slice body,
                                                   struct operation_invisible *invisible);
WARN_UNUSED enum status operation_release_decode(struct slice body,
                                                 struct operation_release *release);
WARN_UNUSED enum status operation_mode_put_decode(struct slice body,
                                                  struct operation_mode_put *put);

WARN_UNUSED enum status operation_dead_letter_decode(struct slice body,
                                                     struct operation_dead_letter *letter);

/* operation_decode_claim.c */
WARN_UNUSED enum status operation_claim_decode(struct slice body, struct operation_claim *claim);
WARN_UNUSED enum status operation_resolve_decode(struct slice body,
                                                 struct operation_resolve *resolve);
WARN_UNUSED enum status operation_peer_decode(struct slice body, struct operation_peer *peer);

/* operation_backup.c */
WARN_UNUSED enum status operation_backup_decode(struct slice body, struct operation_backup *backup);
WARN_UNUSED enum status operation_refill_decode(struct slice body, struct operation_refill *refill);

/* operation_fire.c */
WARN_UNUSED enum status operation_fire_due_decode(struct slice body,
                                                  struct operation_fire_due *fire);

/* operation_item.c */
WARN_UNUSED enum status operation_item_decode(struct slice body, struct operation_item *item);

/* operation_user.c */
WARN_UNUSED enum status operation_user_put_decode(struct slice body,
                                                  struct operation_user_put *put);
WARN_UNUSED enum status operation_clock_decode(struct slice body, struct operation_clock *clock);
WARN_UNUSED enum status operation_review_decode(struct operation *operation);
WARN_UNUSED enum status operation_lite_decode(struct operation *operation);
WARN_UNUSED enum status operation_relocate_decode(struct operation *operation);
/* STATUS_MALFORMED also for any other type. */
WARN_UNUSED enum status operation_mirror_decode(struct operation *operation);
WARN_UNUSED enum status operation_history_decode(struct operation *operation);

#endif
