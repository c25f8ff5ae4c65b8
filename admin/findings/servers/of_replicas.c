#include "admin/findings/servers/of_replicas.h"

#include "admin/cluster/replica_status.h"
#include "admin/findings/base/survey.h"
#include "admin/format/output.h"

#include <string.h>

enum {
    MINUTE_MS = 60 * 1000,
    CERTIFICATE_NOTICE_MS = 14 * 24 * 60 * MINUTE_MS,
    ELECTIONS_WINDOW_MS = 15 * MINUTE_MS,
    EARLY_DELETION_NOTICE_MS = 24 * 60 * MINUTE_MS,
    ELECTIONS_USUAL = 6,
};

static bool says(const json_t *report, const char *flag)
{
    return json_is_true(json_object_get(report, flag));
}

static bool has_word(const json_t *object, const char *key, const char *word)
{
    return strcmp(json_member_word(object, key), word) == 0;
}

static bool has_fault(const json_t *report, enum health fault)
{
    return has_word(report, "fault", health_word(fault));
}

static json_t *flagged(const char *flag)
{
    return json_pack("{s:b}", flag, true);
}

static void judge_disk(const struct sighting *at, json_t *findings)
{
    const json_t *report = at->report;
    if (says(report, "diskFull") || has_word(report, "logRoom", "low") ||
        has_word(report, "logRoom", "none")) {
        finding_on_node(findings, FINDING_DISK_FULL, at, json_object());
    }
    if (says(report, "diskOverRatio")) {
        finding_on_node(findings, FINDING_DISK_OVER_RATIO, at, json_object());
    }
    if (says(report, "diskHangs") || has_fault(report, HEALTH_STORE_STALLS)) {
        finding_on_node(findings, FINDING_DISK_FAILING, at,
                        flagged(says(report, "diskHangs") ? "hangs" : "stalls"));
    }
    if (says(report, "diskSlow")) {
        finding_on_node(findings, FINDING_DISK_SLOW, at, flagged("declines"));
    }
    if (says(report, "retentionBlocked")) {
        json_t *evidence = json_pack("{s:[I], s:[s]}", "node", at->node, "groups", at->name);
        json_int_t age_ms = json_member_number(report, "freeingAgeMs");
        if (age_ms > 0) {
            json_object_update_new(
                evidence, json_pack("{s:I, s:I}", "freeingAge", age_ms, "freeingMs", age_ms));
        }
        finding_add(findings, FINDING_RETENTION_BLOCKED, at->name, evidence);
    }
}

static void judge_data(const struct sighting *at, json_t *findings)
{
    const json_t *report = at->report;
    json_int_t awaited = json_member_number(report, "waitingFor");
    if (json_member_number(report, "damagedFrames") > 0 ||
        has_fault(report, HEALTH_STORE_CORRUPT)) {
        finding_on_node(findings, FINDING_DATA_CORRUPT, at, json_object());
    }
    if (json_member_number(report, "repairedFrames") > 0) {
        finding_on_node(findings, FINDING_DATA_REPAIRED, at, json_object());
    }
    if (awaited != 0) {
        finding_on_node(findings, FINDING_WAITING_FOR_NODE, at,
                        json_pack("{s:I, s:I}", "node", awaited, "waiter", at->node));
    } else if (says(report, "abstaining") && !says(report, "removed")) {
        finding_on_node(findings, FINDING_REPLICA_RECOVERING, at, json_object());
    }
    if (replica_lags(at->row) && !says(report, "removed")) {
        finding_on_node(findings, FINDING_REPLICA_BEHIND, at,
                        json_pack("{s:I}", "entries", json_member_number(at->row, "lag")));
    }
    if (json_member_number(report, "historyArchiveBytes") >
            json_member_number(report, "historyDeadBytes") &&
        json_object_get(report, "archive") == NULL) {
        finding_on_node(findings, FINDING_HISTORY_UNREADABLE, at, json_object());
    }
}

void certificate_findings(const char *host, json_int_t expiry_ms, json_int_t now_ms,
                          json_t *findings)
{
    json_int_t left_ms = expiry_ms - now_ms;
    if (expiry_ms == 0 || left_ms > CERTIFICATE_NOTICE_MS) {
        return;
    }
    // The expiry time identifies the certificate: nodes often share one, and report nothing else
    // about it.
    char subject[48];
    snprintf(subject, sizeof subject, "certificate %lld", expiry_ms / 1000);
    finding_add(findings, left_ms > 0 ? FINDING_CERTIFICATE_EXPIRING : FINDING_CERTIFICATE_EXPIRED,
                subject,
                json_pack("{s:[s], s:I, s:I}", "hosts", host, "expiryTime", expiry_ms, "leftMs",
                          left_ms - left_ms % MINUTE_MS));
}

static void judge_node(const struct sighting *at, json_t *findings)
{
    const json_t *report = at->report;
    const char *holder = json_member_word(report, "nameTakenBy");
    json_int_t offset_ms = json_member_number(report, "clockOffsetMs");
    if (says(report, "drained")) {
        finding_on_node(findings, FINDING_NODE_DRAINED, at, json_object());
    }
    if (has_fault(report, HEALTH_ID_TAKEN)) {
        finding_on_node(findings, FINDING_NODE_ID_TAKEN, at, json_object());
    }
    if (holder[0] != '\0') {
        finding_add(findings, FINDING_NAME_TAKEN, at->name,
                    json_pack("{s:[s], s:s}", "groups", at->name, "holder", holder));
    }
    if (says(report, "clockSkew")) {
        finding_on_node(findings, FINDING_CLOCK_SKEW, at,
                        json_pack("{s:I, s:b}", offset_ms < 0 ? "behindMs" : "aheadMs",
                                  offset_ms < 0 ? -offset_ms : offset_ms, "inGroup", true));
    }
    certificate_findings(at->host, json_member_number(report, "certificateExpiryTime"),
                         json_member_number(at->row, "askedTime"), findings);
}

static void judge_archive(const char *group, const json_t *archive, json_t *findings)
{
    if (says(archive, "failing")) {
        finding_add(findings, FINDING_ARCHIVE_FAILING, "archive",
                    json_pack("{s:[s], s:O*, s:O*}", "groups", group, "sinceTime",
                              json_object_get(archive, "failingSinceTime"), "error",
                              json_object_get(archive, "error")));
    }
    if (says(archive, "behind")) {
        finding_add(findings, FINDING_BACKUP_BEHIND, "archive",
                    json_pack("{s:[s], s:O*}", "groups", group, "lagMs",
                              json_object_get(archive, "lagMs")));
    }
}

/* Counts the recent elections that a leader's timeout or disconnection caused. Elections after
 * restarts, transfers and drains do not count. */
static json_int_t count_timeouts(const json_t *leader)
{
    json_int_t after_ms = json_member_number(leader, "askedTime") - ELECTIONS_WINDOW_MS;
    json_int_t count = 0;
    size_t i;
    const json_t *election;
    json_array_foreach(json_object_get(replica_report(leader), "elections"), i, election)
    {
        count += json_member_number(election, "electedTime") > after_ms &&
                 (has_word(election, "reason", "timeout") ||
                  has_word(election, "reason", "disconnected"));
    }
    return count;
}

static void add_counted(json_t *findings, enum finding_code code, const char *group,
                        json_int_t count)
{
    if (count > 0) {
        finding_add(findings, code, group,
                    json_pack("{s:[s], s:I}", "groups", group, "count", count));
    }
}

/* Only the intended leader's probation shows to an operator. A node that is away has another
 * finding. */
static void judge_probation(const char *group, const json_t *report, json_t *findings)
{
    json_int_t node = json_member_number(report, "intendedLeader");
    const json_t *member = report_member(report, node);
    json_int_t left_ms = json_member_number(member, "probationLeftMs");
    if (left_ms > 0 && says(member, "connected")) {
        finding_add(findings, FINDING_NODE_ON_PROBATION, group,
                    json_pack("{s:I, s:s, s:[s], s:I}", "node", node, "group", group, "groups",
                              group, "leftMs", left_ms));
    }
}

static void judge_leader(const json_t *group, const json_t *leader, json_t *findings)
{
    const json_t *report = replica_report(leader);
    const char *name = json_member_word(group, "group");
    const char *why = json_member_word(report, "claimsWaitFor");
    json_int_t ahead_ms = json_member_number(report, "logTimeAheadMs");
    json_int_t deleted = json_member_number(report, "earlyDeletedMessages");
    json_int_t timeouts = count_timeouts(leader);
    if (json_member_number(group, "voters") == 2) {
        finding_on_group(findings, FINDING_TWO_VOTERS, name, json_object());
    }
    if (says(report, "sendsForbidden")) {
        finding_on_group(findings, FINDING_SENDS_FORBIDDEN, name, json_object());
    }
    if (says(report, "retentionPaused")) {
        finding_on_group(findings, FINDING_RETENTION_PAUSED, name, json_object());
    }
    if (deleted > 0 && json_member_number(report, "earlyDeletedTime") >
                           json_member_number(leader, "askedTime") - EARLY_DELETION_NOTICE_MS) {
        finding_on_group(findings, FINDING_DELETED_EARLY, name,
                         json_pack("{s:I, s:O*}", "count", deleted, "lastTime",
                                   json_object_get(report, "earlyDeletedTime")));
    }
    if (ahead_ms > 0) {
        finding_add(findings, FINDING_LOG_TIME_AHEAD, "log time",
                    json_pack("{s:[s], s:I}", "groups", name, "aheadMs", ahead_ms));
    }
    if (why[0] != '\0') {
        finding_add(findings, FINDING_COMMITS_WAITING, name,
                    json_pack("{s:[s], s:I, s:s}", "groups", name, "count",
                              json_member_number(report, "claims"), "error", why));
    }
    add_counted(findings, FINDING_COMMITS_HALTED, name, json_member_number(report, "claimsHalted"));
    add_counted(findings, FINDING_FREQUENT_ELECTIONS, name,
                timeouts > ELECTIONS_USUAL ? timeouts : 0);
    judge_probation(name, report, findings);
    judge_archive(name, json_object_get(report, "archive"), findings);
}

/* Returns true if the group may have a leader that this client cannot see, because a replica is out
 * of reach, denies access or is not a raftmq broker. */
static bool hides_its_role(const json_t *group)
{
    const json_t *rows = json_object_get(group, "replicas");
    bool hides = row_health(group) == HEALTH_UNREACHABLE;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        enum health health = row_health(json_array_get(rows, i));
        hides |= health == HEALTH_DENIED || health == HEALTH_FOREIGN;
    }
    return hides;
}

void replica_findings(const json_t *groups, json_t *findings)
{
    SIGHTING_FOREACH(at, groups)
    {
        if (json_object_get(at.row, "status") != NULL) {
            judge_disk(&at, findings);
            judge_data(&at, findings);
            judge_node(&at, findings);
        }
    }
    size_t i;
    const json_t *group;
    json_array_foreach(groups, i, group)
    {
        const json_t *leader = group_leader_row(group);
        const char *name = json_member_word(group, "group");
        if (leader == NULL ? !hides_its_role(group) : row_health(group) == HEALTH_NO_QUORUM) {
            finding_add(findings, FINDING_NO_LEADER, name, json_pack("{s:[s]}", "groups", name));
        }
        if (leader != NULL) {
            judge_leader(group, leader, findings);
        }
    }
}
