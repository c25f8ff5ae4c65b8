#include "broker/core/observe/survey.h"

void survey_put_members(struct survey *survey, const struct client_group *group)
{
    struct host hosts[OBSERVED_CLIENTS_MAX];
    size_t count = 0;
    // List connections behind followers only if there are no direct ones. A client connects to each
    // replica, so they would only repeat the same clients.
    for (int behind = 0; group != NULL && count == 0 && behind <= 1; behind++) {
        LIST_FOREACH(at, &group->members)
        {
            const struct channel *channel = CONTAINER_OF(at, struct membership, in_group)->channel;
            if (count == OBSERVED_CLIENTS_MAX) {
                break;
            }
            if ((channel->via != NULL) == behind) {
                hosts[count++] = channel->host;
            }
        }
    }
    observation_put_hosts(&survey->report, "clients", hosts, count);
}

void survey_put_served(struct survey *survey, uint64_t served_ms)
{
    if (served_ms != 0 && served_ms != UINT64_MAX) {
        json_member_int(&survey->report.json, "lastServedTime", (int64_t)served_ms);
    }
}
