#!/bin/sh
# Runs before a node stops. The node serves for up to a minute more while a broker group needs it
# for its majority, or while no nameserver knows. It then waits for its clients to move.
set -u

# retry SECONDS COMMAND...
retry() {
    end=$(($(date +%s) + $1))
    shift
    until "$@"; do
        # Only the node itself can tell that it holds no replica: a nameserver may be empty.
        case $(curl --silent --max-time 3 --noproxy '*' http://127.0.0.1:10915/readyz) in
        ok | "no topology") exit 0 ;;
        esac
        [ "$(date +%s)" -lt "$end" ] || exit 1
        sleep 1
    done
}

await_clients() {
    left=$((end - $(date +%s)))
    raftmq node drain "$id" --wait --client-refresh "$CLIENT_REFRESH" --within $((left > 0 ? left : 1))
}

id=$((${POD##*-} + 1))
retry 60 raftmq node drain "$id"
retry $((CLIENT_REFRESH + 30)) await_clients
