/* Deletes the data of a replica that a node no longer has. Blocking; any thread. */
#ifndef BROKER_HOST_STORAGE_GROUP_REMOVAL_H
#define BROKER_HOST_STORAGE_GROUP_REMOVAL_H

#include "broker/core/config/settings.h"

bool group_has_directory(const struct settings *settings, const struct name *group);

/* Whether a crash has interrupted group_remove_directory(). */
bool group_removal_unfinished(const struct settings *settings);

/* Finish an interrupted removal, then delete the directory of `group`, if the name is not empty. A
 * crash leaves all of the directory or nothing under its name. One call at a time.
 * Errors: STATUS_IO. */
WARN_UNUSED enum status group_remove_directory(const struct settings *settings,
                                               const struct name *group);

#endif
