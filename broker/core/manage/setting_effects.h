/* What the run-time settings delete, for the operator who changes them. Loop thread only. */
#ifndef BROKER_CORE_MANAGE_SETTING_EFFECTS_H
#define BROKER_CORE_MANAGE_SETTING_EFFECTS_H

#include "broker/core/config/live_settings.h"

struct broker;

/* live_settings_list() as it will be after `change`, which may be NULL. A limit that deletes data
 * also gets `effect`, a sentence, and one on the log gets `dueBytes`, the part that is beyond it.
 */
void setting_effects_list(const struct broker *broker, const struct live_change *change,
                          struct buf *out);

#endif
