/* Describes which data the run-time settings would delete, for the operator who changes them. Loop
 * thread only. */
#ifndef BROKER_CORE_MANAGE_SETTING_EFFECTS_H
#define BROKER_CORE_MANAGE_SETTING_EFFECTS_H

#include "broker/core/config/live_settings.h"

struct broker;

/* Writes live_settings_list() as it will be after `change`, which may be NULL. A limit that deletes
 * data also gets the member `effect`, a sentence. A limit on the log gets `dueBytes` too, the bytes
 * that already exceed it. */
void setting_effects_list(const struct broker *broker, const struct live_change *change,
                          struct buf *out);

#endif
