/* Declares the apply and foresee functions that OPERATION_TABLE names, so that the build fails if
 * one is missing. Private to broker/machine; loop thread only.
 *
 * An apply function gets a zeroed result, whose status is therefore STATUS_OK.
 *
 * A foresee function reads the paged rows that its apply function will read, so that they get
 * loaded. It sees the state from before the entry. It is called again until no read misses, so it
 * may give up at STATUS_BUSY. It must not stop at a check whose result an earlier operation of the
 * same entry can change. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_HANDLERS_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_HANDLERS_H

#include "broker/machine/machine.h"

typedef void apply_cb(struct machine *machine, const struct operation *operation,
                      struct operation_result *result);
typedef void foresee_cb(const struct machine *machine, const struct operation *operation);

#define OPERATION_HANDLERS(name, number, member, purpose, rules, apply, foresee, ...)              \
    apply_cb apply;                                                                                \
    foresee_cb foresee;
OPERATION_TABLE(OPERATION_HANDLERS, OPERATION_HANDLERS) // NOLINT(readability-redundant-declaration)
#undef OPERATION_HANDLERS

#endif
