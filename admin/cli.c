#include "admin/cli.h"

#include "admin/cli_internal.h"
#include "admin/cluster/nodes/node_names.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "admin/format/terminal.h"
#include "admin/format/time_text.h"
#include "admin/profile.h"
#include "admin/profile_advice.h"
#include "client/include/raftmq.h"
#include "common/base/buf.h"
#include "common/base/decimal.h"
#include "common/base/utf8.h"
#include "common/remoting/security/credentials_file.h"

#include <getopt.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_DEFAULT_MS = 5000, TIMEOUT_MAX_MS = 600000 };

const struct cli_flag cli_common_flags[] = {
    {'n', "namesrv", CLI_TEXT, "HOST[:PORT][,...]",
     "nameservers (default: $RAFTMQ_NAMESRV, $NAMESRV_ADDR or " NAMESERVERS_DEFAULT ")",
     offsetof(struct common_options, nameservers), 0, 0},
    {'o', "output", CLI_TEXT, "table|json", "output format (default: table)",
     offsetof(struct common_options, output), 0, 0},
    {'t', "timeout", CLI_NUMBER, "MS", "timeout of each request (default: 5000)",
     offsetof(struct common_options, timeout_ms), 1, TIMEOUT_MAX_MS},
    {1, "tls", CLI_SWITCH, NULL, "use TLS; implied by credentials and the other --tls options",
     offsetof(struct common_options, tls.on), 0, 0},
    {16, "no-tls", CLI_SWITCH, NULL,
     "send secrets and messages in cleartext, to servers without TLS",
     offsetof(struct common_options, tls.off), 0, 0},
    {2, "tls-trust", CLI_TEXT, "FILE", "CA bundle, PEM (default: no verification)",
     offsetof(struct common_options, tls.trust_file), 0, 0},
    {3, "tls-cert", CLI_TEXT, "FILE", "client certificate, PEM",
     offsetof(struct common_options, tls.certificate_file), 0, 0},
    {4, "tls-key", CLI_TEXT, "FILE", "client key, PEM",
     offsetof(struct common_options, tls.key_file), 0, 0},
    {30, "tls-verify-host", CLI_SWITCH, NULL, "without --tls-trust, verify by the system's CAs",
     offsetof(struct common_options, tls.verify_host), 0, 0},
    {17, "tls-any-name", CLI_SWITCH, NULL,
     "with --tls-trust, accept a certificate for another host",
     offsetof(struct common_options, tls.any_name), 0, 0},
    {31, "credentials", CLI_TEXT, "FILE",
     "sign requests (default: $RAFTMQ_ACCESS_KEY with $RAFTMQ_SECRET_KEY, or "
     "$RAFTMQ_CREDENTIALS_FILE)",
     offsetof(struct common_options, credentials_file), 0, 0},
    {29, "profile", CLI_TEXT, "NAME",
     "take the other options from it (default: $RAFTMQ_PROFILE, or the current one)",
     offsetof(struct common_options, profile), 0, 0},
    {},
};

const struct cli_flag cli_dry_run_flags[] = {
    {28, "dry-run", CLI_SWITCH, NULL, "only show what would be affected", 0, 0, 0},
    {},
};

static const struct cli_command *const nouns[] = {
    dev_commands,
    doctor_commands,
    agent_commands,
    cluster_init_commands,
    cluster_commands,
    restart_commands,
    revert_commands,
    rebalance_commands,
    node_init_commands,
    node_commands,
    decommission_commands,
    node_ready_commands,
    broker_group_commands,
    operation_commands,
    topic_commands,
    topic_place_commands,
    topic_idempotent_commands,
    topic_lite_commands,
    topic_rates_commands,
    topic_history_commands,
    group_edit_commands,
    group_tidy_commands,
    group_commands,
    producer_commands,
    leader_commands,
    txn_commands,
    txn_send_commands,
    message_send_commands,
    message_commands,
    message_trace_commands,
    message_reconcile_commands,
    message_tail_commands,
    message_delayed_commands,
    message_resend_commands,
    message_settle_commands,
    dlq_commands,
    loss_commands,
    rejection_commands,
    offset_commands,
    offset_skip_commands,
    config_commands,
    user_commands,
    acl_commands,
    quota_commands,
    backup_commands,
    restore_commands,
    migrate_plan_commands,
    migrate_mirror_commands,
    migrate_switch_commands,
    migrate_unfence_commands,
    migrate_drain_commands,
    bench_commands,
    support_commands,
    profile_commands,
    version_commands,
};

enum { NOUN_COUNT = sizeof nouns / sizeof nouns[0], FLAG_HELP = 'h' };

const struct cli_command *cli_command_next(const struct cli_command *previous)
{
    if (previous == NULL || previous[1].verb != NULL) {
        return previous == NULL ? nouns[0] : previous + 1;
    }
    for (size_t i = 0; i + 1 < NOUN_COUNT; i++) {
        for (const struct cli_command *command = nouns[i]; command->verb != NULL; command++) {
            if (command == previous) {
                return nouns[i + 1];
            }
        }
    }
    return NULL;
}

/* Without a verb, the noun's first command. */
static const struct cli_command *command_find_named(const char *noun, const char *verb)
{
    const struct cli_command *command = NULL;
    do {
        command = cli_command_next(command);
    } while (command != NULL &&
             (strcmp(command->noun, noun) != 0 ||
              (verb != NULL && command->verb[0] != '\0' && strcmp(command->verb, verb) != 0)));
    return command;
}

/* A verb that is missing here counts as a change, which is the safe mistake. */
bool cli_only_reads(const struct cli_command *command)
{
    static const char *const verbs[] = {"",        "list",    "show",  "get",       "describe",
                                        "status",  "query",   "trace", "reconcile", "tail",
                                        "lite",    "delayed", "usage", "rates",     "plan",
                                        "remains", "wait",    "ready", "verify",    "settlements"};
    bool found = false;
    for (size_t i = 0; i < OUTPUT_COUNT(verbs); i++) {
        found |= strcmp(command->verb, verbs[i]) == 0;
    }
    return found;
}

/* --- Failures ----------------------------------------------------------------------------- */

static const char *denial_remedy(const struct cli *cli)
{
    return cli->credentials.access_key.size == 0
               ? "Give --credentials FILE, set RAFTMQ_CREDENTIALS_FILE, or use a profile."
               : "Check the credentials, and the user's rights with `raftmq acl list`. "
                 "`raftmq acl grant --add` adds a right.";
}

enum cli_exit cli_fail(struct cli *cli, enum cli_exit code, const char *format, ...)
{
    struct cli_denial *denial = cli->denial;
    bool denied = denial != NULL && denial->latest && code != CLI_OK && code != CLI_USAGE;
    char text[4096];
    if (cli->err == NULL || (denied && denial->told)) {
        return code;
    }
    if (denied) {
        denial->told = true;
        snprintf(text, sizeof text, "%s. %s", denial->remark, denial_remedy(cli));
    } else {
        va_list args;
        va_start(args, format);
        vsnprintf(text, sizeof text, format, args);
        va_end(args);
    }
    utf8_mask_controls(text, strlen(text)); // A remark may quote a client.
    struct buf line = {};
    buf_printf(&line, "raftmq: %s", text);
    terminal_line(cli->err, buf_slice(&line), 2);
    buf_close(&line);
    return code;
}

enum cli_exit cli_denied(struct cli *cli, enum cli_exit code, const char *remark)
{
    struct cli_denial *denial = cli->denial;
    if (denial != NULL && remark != NULL) {
        snprintf(denial->remark, sizeof denial->remark, "%s", remark);
    }
    if (denial != NULL) {
        denial->latest = denial->remark[0] != '\0';
    }
    return cli_fail(cli, code, "%s", remark != NULL ? remark : "access denied");
}

struct cli cli_quiet(const struct cli *cli)
{
    struct cli quiet = *cli;
    quiet.err = NULL;
    quiet.denial = NULL;
    quiet.missing = NULL;
    quiet.denied = false;
    return quiet;
}

enum cli_exit cli_conclude(const struct cli *cli, enum cli_exit code)
{
    return json_object_size(cli->missing) > 0 && (code == CLI_OK || code == CLI_NOT_FOUND)
               ? CLI_UNREACHABLE
               : code;
}

/* --- Parsing ------------------------------------------------------------------------------ */

/* The flags of a command and the common ones, as getopt wants them. */
struct flag_set {
    size_t count;
    const struct cli_flag *flags[CLI_FLAGS_MAX];
    void *targets[CLI_FLAGS_MAX];     /* The options that each is stored in. */
    const char *given[CLI_FLAGS_MAX]; /* The value, once it has been parsed. */
    struct option longs[CLI_FLAGS_MAX + 2];
    char letters[2 * CLI_FLAGS_MAX + 3];
};

/* Of two flags with one letter or name the parser would see the first alone. */
static bool flag_set_has(const struct flag_set *set, const struct cli_flag *flag)
{
    for (size_t i = 0; i < set->count; i++) {
        if (set->flags[i]->letter == flag->letter || strcmp(set->flags[i]->name, flag->name) == 0) {
            return true;
        }
    }
    return flag->letter == FLAG_HELP || strcmp(flag->name, "help") == 0;
}

static void flag_set_add(struct flag_set *set, const struct cli_flag *flags, void *target)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        ASSERT(set->count < CLI_FLAGS_MAX);
        ASSERT(!flag_set_has(set, flags));
        bool has_argument = flags->type != CLI_SWITCH;
        set->targets[set->count] = target;
        set->flags[set->count] = flags;
        set->longs[set->count++] = (struct option){
            flags->name, has_argument ? required_argument : no_argument, NULL, flags->letter};
        size_t used = strlen(set->letters);
        if (flags->letter >= ' ') {
            set->letters[used++] = flags->letter;
            set->letters[used] = has_argument ? ':' : '\0';
        }
    }
}

/* The milliseconds in a flag's unit; 0 if it is no duration. */
static int64_t unit_ms(const struct cli_flag *flag)
{
    struct slice unit = slice_text(flag->argument); // The console's own flags have none.
    bool seconds = slice_equals_text(unit, "SECONDS") || slice_equals_text(unit, "AGE");
    return slice_equals_text(unit, "MS") ? 1 : seconds ? 1000 : 0;
}

static bool number_parse(const struct cli_flag *flag, const char *value, int64_t *number)
{
    int64_t unit = unit_ms(flag);
    if (unit > 0 && duration_parse(value, number) && *number % unit == 0) {
        *number /= unit;
        return true;
    }
    return decimal_parse(slice_text(value), number);
}

bool cli_flag_store(struct cli *cli, const struct cli_flag *flag, const char *value, void *options)
{
    char *field = (char *)options + flag->offset;
    int64_t number;
    switch (flag->type) {
    case CLI_SWITCH:
        *(bool *)field = true;
        return true;
    case CLI_TEXT:
        memcpy(field, &value, sizeof value);
        return true;
    case CLI_LIST: {
        struct cli_list *list = (void *)field;
        if (list->count == CLI_LIST_MAX) {
            cli_fail(cli, CLI_USAGE, "--%s: at most %d can be given", flag->name, CLI_LIST_MAX);
            return false;
        }
        list->items[list->count++] = value;
        return true;
    }
    case CLI_NUMBER:
        if (!number_parse(flag, value, &number) || number < flag->min || number > flag->max) {
            cli_fail(cli, CLI_USAGE, "--%s: expected a number from %lld to %lld%s, not \"%s\"",
                     flag->name, (long long)flag->min, (long long)flag->max,
                     unit_ms(flag) == 0   ? ""
                     : unit_ms(flag) == 1 ? " ms, or a duration such as 30s"
                                          : " seconds, or a duration such as 5m",
                     value);
            return false;
        }
        memcpy(field, &number, sizeof number);
        return !slice_equals_text(slice_text(flag->argument), "AGE") ||
               cli_check_age(cli, flag->name, value) == CLI_OK;
    }
    UNREACHABLE();
}

static bool is_common(const struct cli_flag *flag)
{
    const struct cli_flag *common = cli_common_flags;
    while (common->name != NULL && common != flag) {
        common++;
    }
    return common == flag;
}

/* A second name would replace the first, and the command would do less than it was told. Scripts
 * override numbers and common options in that way on purpose. */
static bool is_once(struct cli *cli, struct flag_set *set, size_t i, const char *value)
{
    const struct cli_flag *flag = set->flags[i];
    const char *before = set->given[i];
    set->given[i] = value;
    if (before == NULL || flag->type == CLI_LIST || strcmp(before, value) == 0) {
        return true;
    }
    if (flag->type == CLI_NUMBER || is_common(flag)) {
        cli_fail(cli, CLI_OK, "--%s is given twice; the last one counts", flag->name);
        return true;
    }
    cli_fail(cli, CLI_USAGE,
             "--%s takes one value, but has \"%s\" and \"%s\"; run the command for each",
             flag->name, before, value);
    return false;
}

/* A command line, parsed. */
struct invocation {
    const struct cli_command *command;
    union {
        max_align_t align;
        char bytes[CLI_OPTIONS_MAX];
    } options;
    struct common_options common;
    bool dry_run;
    bool helped; /* --help was given, and is answered. */
    char **arguments;
    const char *hosts[CLI_FLAGS_MAX]; /* For each of the command's flags, a node to look up. */
};

static bool names_host(const struct cli_flag *flag, const char *value)
{
    int64_t id;
    return flag->type == CLI_NUMBER && strcmp(flag->argument, NODE_ARGUMENT) == 0 &&
           !decimal_parse(slice_text(value), &id);
}

/* Only the cluster knows a host's id, so these flags are stored after connecting. */
static enum cli_exit store_hosts(struct cli *cli, struct invocation *call)
{
    enum cli_exit code = CLI_OK;
    for (size_t i = 0; code == CLI_OK && i < CLI_FLAGS_MAX; i++) {
        if (call->hosts[i] != NULL) {
            int64_t id = 0;
            code = node_id_of(cli, call->hosts[i], &id);
            memcpy(call->options.bytes + call->command->flags[i].offset, &id, sizeof id);
        }
    }
    return code;
}

/* argv[0] is skipped, and argv[argc] is NULL. */
static enum cli_exit parse(struct cli *cli, struct invocation *call, int argc, char **argv)
{
    const struct cli_command *command = call->command;
    struct flag_set set = {};
    ASSERT(command->options_size <= CLI_OPTIONS_MAX);
    if (command->defaults != NULL) {
        memcpy(&call->options, command->defaults, command->options_size);
    }
    flag_set_add(&set, command->flags, &call->options);
    flag_set_add(&set, command->preview == NULL ? NULL : cli_dry_run_flags, &call->dry_run);
    flag_set_add(&set, command->local ? NULL : cli_common_flags, &call->common);
    set.longs[set.count] = (struct option){"help", no_argument, NULL, FLAG_HELP};
    set.letters[strlen(set.letters)] = FLAG_HELP;
    optind = 0; // Begin anew, whatever was parsed before.
    opterr = 0;
    for (int letter; (letter = getopt_long(argc, argv, set.letters, set.longs, NULL)) != -1;) {
        if (letter == FLAG_HELP) {
            help_print(cli->out, HELP_COMMAND, command);
            call->helped = true;
            return CLI_OK;
        }
        size_t i = 0;
        while (i < set.count && set.flags[i]->letter != letter) {
            i++;
        }
        if (i == set.count) {
            return help_unknown_option(cli, command, argv[optind - 1]);
        }
        call->hosts[i] = names_host(set.flags[i], optarg) ? optarg : NULL;
        if (!is_once(cli, &set, i, optarg) ||
            (call->hosts[i] == NULL &&
             !cli_flag_store(cli, set.flags[i], optarg, set.targets[i]))) {
            return CLI_USAGE;
        }
    }
    call->arguments = argv + optind;
    return argc - optind < command->arguments_min || argc - optind > command->arguments_max
               ? cli_fail(cli, CLI_USAGE, "usage: raftmq %s%s%s [options] %s",
                          COMMAND_ARGS(command), command->arguments)
               : CLI_OK;
}

/* --- Running ------------------------------------------------------------------------------ */

enum cli_exit cli_choose_output(struct cli *cli, const char *format)
{
    cli->json = format != NULL && strcmp(format, "json") == 0;
    return cli->json || format == NULL || strcmp(format, "table") == 0
               ? CLI_OK
               : cli_fail(cli, CLI_USAGE, "--output: expected table or json, not \"%s\"", format);
}

static enum cli_exit common_apply(struct cli *cli, struct common_options *common, bool has_csv,
                                  struct arena *arena)
{
    if (profile_apply(cli, common, arena) != CLI_OK) {
        return CLI_USAGE;
    }
    const char *list =
        common->nameservers != NULL ? common->nameservers : nameservers_of_environment();
    cli->nameservers = nameservers_with_ports(list != NULL ? list : NAMESERVERS_DEFAULT, arena);
    cli->default_nameservers = list == NULL;
    cli->timeout_ms = common->timeout_ms == 0 ? TIMEOUT_DEFAULT_MS : (uint32_t)common->timeout_ms;
    cli->tls = common->tls;
    const char *why = credentials_find(&cli->credentials, common->credentials_file);
    cli->csv = has_csv && slice_equals_text(slice_text(common->output), "csv");
    return why != NULL ? cli_fail(cli, CLI_USAGE, "%s", why)
                       : cli_choose_output(cli, cli->csv ? NULL : common->output);
}

bool cli_tls_is_asked(const struct cli_tls *tls)
{
    return (tls->on && tls->way_out == NULL) || tls->trust_file != NULL ||
           tls->certificate_file != NULL || tls->key_file != NULL || tls->verify_host ||
           tls->any_name;
}

enum cli_exit cli_connect(struct cli *cli)
{
    if (cli->tls.any_name && cli->tls.trust_file == NULL) {
        return cli_fail(
            cli, CLI_USAGE,
            "accepting any name needs a trust file too, or no certificate would be verified");
    }
    bool asked = cli_tls_is_asked(&cli->tls);
    if (!asked && cli->tls.way_out == NULL && cli->credentials.access_key.size > 0) {
        cli->tls.way_out = "--no-tls";
    }
    cli->tls.on = asked || (cli->tls.way_out != NULL && !cli->tls.off);
    const struct raftmq_client_options client_options = {
        .nameservers = cli->nameservers,
        .timeout_ms = cli->timeout_ms,
        .worker_threads = 1, // There are no callbacks here.
        .tls = cli->tls.on,
        .tls_trust_file = cli->tls.trust_file,
        .tls_certificate_file = cli->tls.certificate_file,
        .tls_key_file = cli->tls.key_file,
        .tls_verify_host = cli->tls.verify_host,
        .tls_any_name = cli->tls.any_name,
        .no_tls = cli->tls.off,
        .access_key = cli->credentials.access_key.text,
        .secret_key = cli->credentials.secret_key.text,
        .verbose = asked, // A certificate that is refused is a warning.
    };
    struct raftmq_error error;
    if (raftmq_client_new(&client_options, &cli->client, &error) != RAFTMQ_OK) {
        return cli_fail(cli, error.status == RAFTMQ_INVALID_ARGUMENT ? CLI_USAGE : CLI_UNREACHABLE,
                        "%s", error.remark);
    }
    return CLI_OK;
}

enum cli_exit cli_reconnect(struct cli *cli, const char *nameservers)
{
    struct cli other = *cli;
    other.nameservers = nameservers_with_ports(nameservers, cli->texts);
    enum cli_exit code = cli_connect(&other);
    if (code == CLI_OK) {
        raftmq_client_close(cli->client);
        *cli = other;
    }
    return code;
}

static enum cli_exit execute(struct cli *cli, struct invocation *call)
{
    enum cli_exit code = store_hosts(cli, call);
    if (code != CLI_OK) {
        return code;
    }
    json_t *outer = cli->missing;
    cli->missing = json_object();
    cli->dry_run |= call->dry_run;
    code = (call->dry_run ? call->command->preview : call->command->run)(cli, &call->options,
                                                                         call->arguments);
    code = cli_conclude(cli, code);
    json_decref(cli->missing);
    cli->missing = outer;
    if (call->dry_run && (code == CLI_OK || code == CLI_UNREACHABLE)) {
        fflush(cli->out);
        cli_fail(cli, CLI_OK, "dry run: nothing was changed%s",
                 cli->unchecked ? "; a broker of another kind could not check it" : "");
    }
    return code;
}

static enum cli_exit execute_connected(struct cli *cli, struct invocation *call)
{
    struct arena arena = {};
    struct cli_denial denial = {};
    enum cli_exit code = common_apply(cli, &call->common, call->command->has_csv, &arena);
    // These carry secrets even without credentials, as while a running cluster is being secured.
    if (strcmp(call->command->noun, "user") == 0 && !cli_tls_is_asked(&cli->tls)) {
        cli->tls.way_out = "--no-tls";
    }
    code = code == CLI_OK ? cli_connect(cli) : code;
    if (code == CLI_OK) {
        if (!call->dry_run) {
            profile_tell_used(cli, call->command, call->common.profile);
        }
        cli->denial = &denial;
        cli->texts = &arena;
        code = execute(cli, call);
        cli->denial = NULL;
        cli->texts = NULL;
        raftmq_client_close(cli->client);
    }
    arena_close(&arena);
    return code == CLI_OK && !output_written(cli)
               ? cli_fail(cli, CLI_FAILED, "done, but the output could not be written")
               : code;
}

enum cli_exit cli_run(struct cli *cli, const char *const *words)
{
    struct invocation call = {.command = command_find_named(words[0], words[1])};
    char *argv[CLI_FLAGS_MAX + 1] = {};
    int argc = 0;
    ASSERT(call.command != NULL);
    for (words += call.command->verb[0] != '\0'; words[argc] != NULL; argc++) {
        ASSERT(argc < CLI_FLAGS_MAX);
        argv[argc] = (char *)words[argc];
    }
    enum cli_exit code = parse(cli, &call, argc, argv);
    return code == CLI_OK ? execute(cli, &call) : code;
}

static bool is_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "help") == 0;
}

/* How many words a common option takes that begins with this one; 0 if it is none. */
static int common_option_words(const char *word)
{
    for (const struct cli_flag *flag = cli_common_flags; word[0] == '-' && flag->name != NULL;
         flag++) {
        size_t size = word[1] == '-' ? strcspn(word, "=") : 2;
        if (word[1] == '-' ? slice_equals_text(slice_of(word + 2, size - 2), flag->name)
                           : word[1] == flag->letter) {
            return flag->type != CLI_SWITCH && word[size] == '\0' ? 2 : 1;
        }
    }
    return 0;
}

/* Removes and returns the first word after argv[0] that is no common option; NULL if none is. */
static const char *take_word(int *argc, char **argv)
{
    int at = 1;
    while (at < *argc && common_option_words(argv[at]) > 0) {
        at += common_option_words(argv[at]);
    }
    if (at >= *argc) {
        return NULL;
    }
    const char *word = argv[at];
    memmove(argv + at, argv + at + 1, (size_t)((*argc)-- - at) * sizeof *argv);
    return word;
}

/* `raftmq help [NOUN [VERB]]`, where either may be NULL. */
static enum cli_exit help(struct cli *cli, const char *noun, const char *verb)
{
    if (noun == NULL || is_help(noun)) {
        help_print(cli->out, HELP_OVERVIEW, NULL);
        return CLI_OK;
    }
    verb = verb != NULL && is_help(verb) ? NULL : verb;
    const struct cli_command *command = command_find_named(noun, verb);
    if (strcmp(noun, "all") == 0 || strcmp(noun, "--all") == 0) {
        help_print(cli->out, HELP_ALL, NULL);
    } else if (strcmp(noun, "mqadmin") == 0 && verb == NULL) {
        help_print(cli->out, HELP_MQADMIN, NULL);
    } else if (command == NULL) {
        return help_unknown_command(cli, noun, verb);
    } else if (verb == NULL && command->verb[0] != '\0') {
        help_print(cli->out, HELP_NOUN, command);
    } else {
        help_print(cli->out, HELP_COMMAND, command);
    }
    return CLI_OK;
}

static enum cli_exit dispatch(struct cli *cli, int argc, char **argv)
{
    const char *noun = take_word(&argc, argv);
    if (noun == NULL) {
        help_print(cli->err, HELP_OVERVIEW, NULL);
        return CLI_USAGE;
    }
    if (is_help(noun)) {
        noun = take_word(&argc, argv);
        return help(cli, noun, take_word(&argc, argv));
    }
    if (strcmp(noun, "--version") == 0) {
        fprintf(cli->out, "raftmq %s\n", RAFTMQ_VERSION);
        return CLI_OK;
    }
    struct invocation call = {.command = command_find_named(noun, NULL)};
    if (call.command == NULL || call.command->verb[0] != '\0') {
        const char *verb = take_word(&argc, argv);
        if (call.command != NULL && verb == NULL) {
            help_print(cli->err, HELP_NOUN, call.command);
            return CLI_USAGE;
        }
        if (call.command != NULL && is_help(verb)) {
            return help(cli, noun, take_word(&argc, argv));
        }
        call.command = command_find_named(noun, verb);
        if (call.command == NULL) {
            return help_unknown_command(cli, noun, verb);
        }
    }
    enum cli_exit code = parse(cli, &call, argc, argv);
    if (code != CLI_OK || call.helped) {
        return code;
    }
    progress_begin(cli, call.dry_run || cli_only_reads(call.command));
    code = call.command->local ? execute(cli, &call) : execute_connected(cli, &call);
    progress_end(cli);
    return code;
}

enum cli_exit cli_main(int argc, char **argv, FILE *out, FILE *err)
{
    if (argc > 1 && strcmp(argv[1], "__complete") == 0) {
        cli_complete(out, argc - 2, argv + 2);
        return CLI_OK;
    }
    struct cli cli = {.out = out, .err = err};
    char **words = mem_zalloc(((size_t)argc + 1) * sizeof *words);
    memcpy(words, argv, (size_t)argc * sizeof *words);
    enum cli_exit code = dispatch(&cli, argc, words);
    free(words);
    return code;
}
