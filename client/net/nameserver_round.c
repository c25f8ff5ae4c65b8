#include "client/net/nameserver_round.h"

#include "client/client.h"
#include "common/remoting/extension.h"

/* Once a nameserver has responded, the search for a better response uses a short timeout and skips
 * nameservers that failed recently. When a majority of nodes is lost, their nameservers often are
 * too, and must not slow every request. */
enum { SECOND_OPINION_MS = 1000, FAILURE_REMEMBERED_MS = 10000 };

static bool failed_lately(const struct routes *routes, uint32_t place)
{
    return uv_now(&routes->client->loop) < routes->shunned_ms[place];
}

static void note_failure(struct routes *routes, uint32_t place)
{
    routes->shunned_ms[place] = uv_now(&routes->client->loop) + FAILURE_REMEMBERED_MS;
    if (routes->nameserver == place) {
        routes->nameserver = (place + 1) % routes->nameserver_count;
    }
}

/* The position in the round of the next nameserver that is worth asking, or the number of
 * nameservers if none is left. */
static uint32_t next_turn(const struct routes *routes, const struct nameserver_round *round)
{
    uint32_t turn = round->tried;
    while (turn < routes->nameserver_count && round->best_knows != KNOWS_UNHEARD &&
           failed_lately(routes, (round->first + turn) % routes->nameserver_count)) {
        turn++;
    }
    return turn;
}

static bool has_more(const struct routes *routes, const struct nameserver_round *round)
{
    return round->tried < routes->nameserver_count + (round->best_knows != KNOWS_UNHEARD);
}

enum status nameserver_round_call(struct routes *routes, struct nameserver_round *round,
                                  struct command *request, uint64_t timeout_ms, rpc_cb *cb,
                                  void *context)
{
    enum status status = STATUS_CONNECT_FAILED;
    round->first = round->tried == 0 ? routes->nameserver : round->first;
    while (has_more(routes, round)) {
        uint32_t turn = next_turn(routes, round);
        bool again = turn == routes->nameserver_count;
        bool brief = !again && round->best_knows != KNOWS_UNHEARD && timeout_ms > SECOND_OPINION_MS;
        round->tried = turn + 1;
        round->asked = again ? round->best : (round->first + turn) % routes->nameserver_count;
        status = connections_call(&routes->client->connections, routes->nameservers[round->asked],
                                  request, brief ? SECOND_OPINION_MS : timeout_ms, cb, context);
        if (status == STATUS_PENDING) {
            break;
        }
        note_failure(routes, round->asked);
    }
    return status;
}

static enum knowledge knowledge_of(const struct command *response)
{
    struct slice doubt;
    if (!command_find(response, FIELD_DOUBT, &doubt)) {
        return KNOWS_LEADERS;
    }
    if (slice_equals_text(doubt, DOUBT_PARTIAL)) {
        return KNOWS_PART;
    }
    return slice_equals_text(doubt, DOUBT_EMPTY) ? KNOWS_NOTHING : KNOWS_REPLICAS;
}

bool nameserver_round_ends(struct routes *routes, struct nameserver_round *round,
                           const struct command *response)
{
    if (response == NULL) {
        note_failure(routes, round->asked);
        return !has_more(routes, round);
    }
    enum knowledge knows = knowledge_of(response);
    routes->shunned_ms[round->asked] = 0;
    if (knows >= round->best_knows) {
        round->best = round->asked;
        round->best_knows = knows;
    }
    bool ends = knows == KNOWS_LEADERS || (round->best == round->asked &&
                                           next_turn(routes, round) >= routes->nameserver_count);
    ends = ends || !has_more(routes, round);
    if (ends && round->asked != round->first) {
        routes->nameserver = round->asked;
    }
    return ends;
}
