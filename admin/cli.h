/* The frame of the command line: `raftmq NOUN VERB [options] [arguments]`.
 *
 * A command is a row of a table: its flags are parsed into its options struct and its help text is
 * made from the same row, so neither can forget the other. */
#ifndef ADMIN_CLI_H
#define ADMIN_CLI_H

#include "common/base/check.h"
#include "common/base/security/credentials.h"
#include "common/base/status.h"

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* What the process ends with. */
enum cli_exit {
    CLI_OK = 0,
    CLI_FAILED = 1,      /* Refused, or an answer that makes no sense. */
    CLI_USAGE = 2,       /* The command line is wrong; nothing was sent. */
    CLI_NOT_FOUND = 3,   /* The topic, group, transaction or message does not exist. */
    CLI_UNREACHABLE = 4, /* No answer from whoever must answer, or no leader. */
    CLI_DEGRADED = 5,    /* `cluster status`: it answers, but not all is well. */
    CLI_PENDING = 6,     /* `message reconcile`: nothing is wrong, but not all is finished. */
};

struct arena;
struct raftmq_client;

/* How connections are encrypted: see raftmq_client_options. */
struct cli_tls {
    bool on;
    const char *trust_file;
    const char *certificate_file;
    const char *key_file;
    bool verify_host;
    bool any_name;
    bool off;    /* Secrets do not imply `on`. */
    bool chosen; /* Of a mirror's source: an option has said whether to use TLS. */
    /* Set if only secrets have turned it on: the option that turns it off. */
    const char *way_out;
};

/* Whether an option asks for TLS. */
bool cli_tls_is_asked(const struct cli_tls *tls);

/* Access that a server has denied. The copies of a struct cli share one, so it is reported once. */
struct cli_denial {
    bool latest; /* The last response was one. */
    bool told;
    char remark[256];
};

struct cli_upload {
    struct slice bytes;
    bool (*progress)(void *context, const char *stage, int64_t done, int64_t total);
    void *context;
};

struct cli {
    const char *nameservers;  /* "host:port[;host:port…]" */
    bool default_nameservers; /* No option, variable or profile has named them. */
    struct cli_tls tls;
    struct credentials credentials; /* Those of `client`. */
    bool json;
    bool csv;
    bool dry_run;                 /* Changes are sent as rehearsals, if they can be (call.h). */
    bool unchecked;               /* A broker could not rehearse one. */
    uint32_t timeout_ms;          /* Of one request. */
    struct raftmq_client *client; /* While a command runs. */
    struct raftmq_client *second; /* If set, cli_call() repeats a denied request through it. */
    struct cli_denial *denial;    /* NULL: each denial is reported as the server words it. */
    enum status *rejection;       /* If set, it takes the status of the last rejection. */
    struct json_t *missing; /* If set, its keys are the broker groups reported as not reached. */
    struct roll_call *roll; /* If set, cli_call() fails at once for the servers silent in it. */
    struct arena *texts;    /* Lasts as long as the command; NULL in the console. */
    FILE *out;
    FILE *err; /* NULL: failures are not reported. */
    /* For the console, which runs commands inside the broker. */
    struct json_t *results;      /* If set, an array that collects JSON output in place of `out`. */
    struct json_t *continuation; /* If set, an object that takes the cursor of a search. */
    const struct cli_upload *upload; /* If set, the file that the page has sent. */
    size_t body_max;       /* If set, message bodies are decompressed and truncated to this. */
    bool hides_messages;   /* A command that shows more than messages leaves them out. */
    const char *on_behalf; /* If set, every request carries it as FIELD_ON_BEHALF. */
    uint64_t deadline_ms;  /* If set, no request is sent after this monotonic time. */
    bool denied;           /* A server has responded NO_PERMISSION. */
};

enum cli_flag_type {
    CLI_SWITCH, /* bool */
    CLI_TEXT,   /* const char *, as given */
    CLI_NUMBER, /* int64_t in [min, max]; if its argument is MS, SECONDS or AGE, also "1h30m" */
    CLI_LIST,   /* struct cli_list: the flag may be repeated */
};

enum { CLI_LIST_MAX = 32 };

struct cli_list {
    size_t count;
    const char *items[CLI_LIST_MAX];
};

struct cli_flag {
    char letter; /* Below ' ': it has none, and this number of its own. */
    const char *name;
    enum cli_flag_type type;
    const char *argument; /* For the help text; NULL for a switch. */
    const char *help;
    size_t offset; /* In the command's options. */
    int64_t min;
    int64_t max;
};

struct cli_command {
    const char *noun;
    const char *verb;      /* "" if the noun is the whole command. */
    const char *arguments; /* For the help text, "" for none. */
    const char *summary;
    const char *notes;            /* More of the help text, whole lines; NULL for none. */
    const struct cli_flag *flags; /* Ended by one without a name; may be NULL. */
    const void *defaults;         /* Options to begin with; may be NULL if there are none. */
    size_t options_size;
    int arguments_min;
    int arguments_max;
    bool local;   /* Talks to no cluster: it has no client and no common flags. */
    bool has_csv; /* It also takes -o csv. */
    enum cli_exit (*run)(struct cli *cli, const void *options, char **arguments);
    /* If set, the command has --dry-run, which calls this with cli->dry_run set. It should be
     * `run` itself, or call it, so that the dry run fails wherever the action would. */
    enum cli_exit (*preview)(struct cli *cli, const void *options, char **arguments);
};

enum { CLI_OPTIONS_MAX = 512, CLI_FLAGS_MAX = 32 };

bool cli_only_reads(const struct cli_command *command);

/* Run a whole command line. */
enum cli_exit cli_main(int argc, char **argv, FILE *out, FILE *err);

/* Run a command, given as its words and then NULL, with the connection and the output of `cli`. */
enum cli_exit cli_run(struct cli *cli, const char *const *words);

/* Set cli->json from the value of --output, which may be NULL. A failure is reported. */
enum cli_exit cli_choose_output(struct cli *cli, const char *format);

/* Parse a flag's value into a command's options, which borrow it. False: reported as invalid. */
bool cli_flag_store(struct cli *cli, const struct cli_flag *flag, const char *value, void *options);

/* Create cli->client from the other members; it connects to nobody before it is asked to. A failure
 * is reported. */
enum cli_exit cli_connect(struct cli *cli);

/* Replace cli->client by one for other nameservers, while a command runs. A failure is reported. */
enum cli_exit cli_reconnect(struct cli *cli, const char *nameservers);

/* One line for the person, "raftmq: …"; returns `code`. A failure right after a denial is
 * reported as that denial, with its remedy, and only once. */
enum cli_exit cli_fail(struct cli *cli, enum cli_exit code, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* Report a denial that was not the last response; NULL stands for the last remark of one. */
enum cli_exit cli_denied(struct cli *cli, enum cli_exit code, const char *remark);

/* A copy for requests whose failure is not the command's: it reports and notes nothing. */
struct cli cli_quiet(const struct cli *cli);

/* The result of a command that returned `code`. With a broker group missing, it is neither success
 * nor "not found". */
enum cli_exit cli_conclude(const struct cli *cli, enum cli_exit code);

/* Advice that helps only at a command line: `hint`, or "" for the console. */
static inline const char *cli_hint(const struct cli *cli, const char *hint)
{
    return cli->on_behalf == NULL ? hint : "";
}

/* The command tables; each is ended by a row without a verb. */
extern const struct cli_command cluster_commands[];
extern const struct cli_command topic_commands[];
extern const struct cli_command topic_place_commands[];
extern const struct cli_command topic_idempotent_commands[];
extern const struct cli_command topic_lite_commands[];
extern const struct cli_command topic_rates_commands[];
extern const struct cli_command topic_history_commands[];
extern const struct cli_command group_commands[];
extern const struct cli_command producer_commands[];
extern const struct cli_command leader_commands[];
extern const struct cli_command node_commands[];
extern const struct cli_command txn_commands[];
extern const struct cli_command txn_send_commands[];
extern const struct cli_command message_send_commands[];
extern const struct cli_command message_commands[];
extern const struct cli_command dlq_commands[];
extern const struct cli_command loss_commands[];
extern const struct cli_command rejection_commands[];
extern const struct cli_command offset_commands[];
extern const struct cli_command offset_skip_commands[];
extern const struct cli_command bench_commands[];
extern const struct cli_command profile_commands[];
extern const struct cli_command restart_commands[];
extern const struct cli_command revert_commands[];
extern const struct cli_command support_commands[];
extern const struct cli_command version_commands[];
extern const struct cli_command cluster_init_commands[];
extern const struct cli_command config_commands[];
extern const struct cli_command quota_commands[];
extern const struct cli_command dev_commands[];
extern const struct cli_command agent_commands[];
extern const struct cli_command doctor_commands[];
extern const struct cli_command group_edit_commands[];
extern const struct cli_command group_tidy_commands[];
extern const struct cli_command message_tail_commands[];
extern const struct cli_command message_delayed_commands[];
extern const struct cli_command message_resend_commands[];
extern const struct cli_command message_settle_commands[];
extern const struct cli_command message_trace_commands[];
extern const struct cli_command message_reconcile_commands[];
extern const struct cli_command reconcile_page_commands[];
extern const struct cli_command node_ready_commands[];
extern const struct cli_command user_commands[];
extern const struct cli_command acl_commands[];
extern const struct cli_command broker_group_commands[];
extern const struct cli_command operation_commands[];
extern const struct cli_command decommission_commands[];
extern const struct cli_command rebalance_commands[];
extern const struct cli_command node_init_commands[];
extern const struct cli_command backup_commands[];
extern const struct cli_command restore_commands[];
extern const struct cli_command migrate_plan_commands[];
extern const struct cli_command migrate_mirror_commands[];
extern const struct cli_command migrate_switch_commands[];
extern const struct cli_command migrate_unfence_commands[];
extern const struct cli_command migrate_drain_commands[];

#endif
