#!/bin/sh
# Runs after Helm's change: it makes every pod a node of the cluster, and spreads the replicas.

state_of() { awk -v id="$1" '$1 == id { print $2 }' /tmp/nodes; }

# A new id joins by itself. One that was decommissioned, or is being so, needs a command.
invite() {
    check_current
    if [ "$(state_of "$1")" = leaving ]; then
        operation=$(raftmq operation list | awk -v id="$1" \
            '$2 == "decommission" && $4 == id && $5 == "running" { print $1 }')
        [ -z "$operation" ] || raftmq operation cancel "$operation" || true # It may have ended.
        await 0 "the cluster record" read_record
    fi
    if [ "$(state_of "$1")" = removed ]; then
        echo "Node $1 was decommissioned, and joins again."
        raftmq node init "$NAME-$(($1 - 1)).$DOMAIN" --id "$1" --from /etc/raftmq \
            --directory /tmp/unused >/dev/null
    fi
}

# Counts what a rebalance would leave out.
all_are_up() {
    read_record &&
        [ "$(awk -v count="$REPLICAS" '$1 <= count + 0 && $2 == "active" && $3 == "up"' /tmp/nodes |
            wc -l)" = "$REPLICAS" ] &&
        [ -z "$(awk '$2 == "starting" || ($2 == "active" && $5 == "-")' /tmp/groups)" ]
}

# A pod on a volume of an earlier cluster is ready, but never joins.
await_nodes() {
    set -- "$REPLICAS nodes, and a leader of each broker group" all_are_up
    ! await 30 "$@" || return 0
    for id in $(seq "$REPLICAS"); do
        [ -n "$(state_of "$id")" ] ||
            echo "$NAME-$((id - 1)) has not joined. If its log says that topology.json is of" \
                "another cluster, its volume is from an earlier installation: replace it."
    done
    await 0 "$@"
}

is_balanced() {
    raftmq cluster rebalance --replicas "$REPLICATION_FACTOR" --dry-run -o json >/tmp/plan \
        2>/dev/null && grep -Eq '"changes": ?false' /tmp/plan &&
        ! grep -Eq '"operation": ?[1-9]' /tmp/plan && all_are_up
}

await 0 "the cluster record" read_record
[ -z "$(surplus_nodes)" ] ||
    refuse "The cluster still has nodes without a pod. Repeat the upgrade to decommission them."
for id in $(seq "$REPLICAS"); do
    invite "$id"
done
# A rolling restart may be under way, and a plan leaves out the node that is down.
for round in 1 2 3 4; do
    await_nodes
    check_groups "$(recorded_groups)"
    if is_balanced; then
        exec raftmq broker-group list
    fi
    [ "$round" = 4 ] || change cluster rebalance --replicas "$REPLICATION_FACTOR" || true
done
refuse "The pods run, but the replicas are not spread as the values ask. Correct the cause above," \
    "or accept a warning with upgrades.acceptWarnings."
