#!/bin/sh
# Runs before Helm changes anything, and fails if the change must not happen. It decommissions the
# nodes whose pods are to go, and adds the broker groups that the new pods will expect.
# /state describes the last installation; the variables describe the new one.
# The arguments are the user's settings, as broker:KEY=VALUE and nameserver:KEY=VALUE.

# earlier KEY DEFAULT. A missing ConfigMap does not prove that the cluster is new.
earlier() { cat "/state/$1" 2>/dev/null || echo "$2"; }

is_rollback() { [ "$REVISION" -lt "$(earlier revision 0)" ]; }

# Helm leaves a rollback pending when its hook fails.
explain_pending() {
    if [ "$1" != 0 ] && is_rollback; then
        echo "If Helm now says that another operation is in progress, end it with:" \
            "helm rollback $RELEASE $(earlier revision 0)" >&2
    fi
}
trap 'explain_pending $?' EXIT

# A server only warns of an unknown key in its file, but rejects it as an option.
check_settings() {
    server=$1 file=$2
    shift 2
    for setting; do
        shift
        [ "${setting%%:*}" != "$server" ] || set -- "$@" --set "${setting#*:}"
    done
    if [ ! -e /etc/raftmq/cluster.key ] && [ -z "$EXISTING_SECRET" ]; then # Not generated yet.
        printf '%064d\n' 1 >/tmp/cluster.key
        printf 'accessKey=admin\nsecretKey=%064d\n' 1 >/tmp/admin.credentials
        set -- "$@" --set clusterKeyPath=/tmp/cluster.key
        [ "$server" != broker ] || ! grep -q ^adminCredentialsPath= "$file" ||
            set -- "$@" --set adminCredentialsPath=/tmp/admin.credentials
    fi
    "raftmq-$server" -c "$file" --check-config "$@" ||
        refuse "The $server rejects these values, or a Secret that they name is incomplete."
}

# responds ORDINAL PATH
responds() {
    curl --silent --fail --max-time 3 --noproxy '*' --output /dev/null \
        "http://$NAME-$1.$DOMAIN:10915/$2"
}

# A StatefulSet restarts its last pod first, even if another one is down.
restart_is_safe() {
    ready=0 down=
    last=$((REPLICAS < old_replicas ? REPLICAS - 1 : old_replicas - 1))
    for ordinal in $(seq 0 "$last"); do
        if responds "$ordinal" readyz; then
            ready=$((ready + 1))
        elif [ "$ordinal" != "$last" ]; then
            down="$down $NAME-$ordinal"
        fi
    done
    [ -z "$down" ] || [ "$ready" = 0 ] # Without any node, there is no majority to keep.
}

# A rollback renders no template, so nothing has compared the keys. It may still repair a cluster.
rollback_changes_keys() {
    is_rollback && [ "$(earlier keys "$KEYS")" != "$KEYS" ] && restart_is_safe &&
        [ "$ready" -gt "$last" ]
}

# The founders' broker.conf is about to list the new groups, and they will then expect to hold them.
add_groups() {
    founders=$(seq -s , $((REPLICAS < 3 ? REPLICAS : 3)))
    astray=$(awk -v known=" $old_groups " -v founders="$founders," '!index(known, " " $1 " ") &&
        $2 != "retired" && index($3 ",", founders) != 1 { print $1 }' /tmp/groups)
    [ -z "$astray" ] || refuse "A group that was added by hand must be on nodes 1, 2 and 3 when" \
        "it enters brokerGroups. Use raftmq broker-group move for: $astray"
    for group in ${BROKER_GROUPS#"$(recorded_groups)"}; do
        change broker-group add "$group" --nodes "$founders" || refuse "$group could not be added."
    done
}

# check_founders NODES: one node and three found different clusters, and broker.conf names them.
check_founders() {
    [ $(($1 == 1)) = $((REPLICAS == 1)) ] ||
        refuse "replicas cannot change between 1 and more. Install another release. $anew"
}

remove_nodes() {
    surplus=$(surplus_nodes)
    # All begin first, so that no further replica is copied to a node that is about to leave.
    for id in $surplus; do
        change node decommission "$id" --no-wait || refuse "Node $id cannot leave, so no pod is" \
            "removed. Correct the cause above, or accept a warning with upgrades.acceptWarnings."
    done
    for id in $surplus; do
        change node decommission "$id" || refuse "Node $id has not left, so no pod is removed."
    done
}

check_settings broker /etc/raftmq/broker.conf "$@"
check_settings nameserver /etc/raftmq/namesrv.conf "$@"

old_replicas=$(earlier replicas "$REPLICAS")
# The ConfigMap may be lost, and knows nothing of kubectl scale.
while [ "$old_replicas" -lt 64 ] && responds "$old_replicas" healthz; do
    old_replicas=$((old_replicas + 1))
done
old_groups=$(earlier brokerGroups "$BROKER_GROUPS")
old_name=$(earlier clusterName "$CLUSTER_NAME")
anew="If you have deleted the volumes to begin a new cluster, delete the ConfigMap $NAME-state too."
[ "$old_name" = "$CLUSTER_NAME" ] ||
    refuse "clusterName must stay $old_name, which the volumes belong to. $anew"
check_founders "$old_replicas"

! rollback_changes_keys ||
    refuse "That revision has the keys of the Secret $KEYS, which could split the running cluster." \
        "Use helm upgrade, which compares the keys."

if [ "$(earlier podChecksum '')" != "$POD_CHECKSUM" ] && [ "$ALLOW_NODES_DOWN" = false ]; then
    await 20 "all nodes to be ready" restart_is_safe ||
        refuse "Not ready:$down. A rolling restart now could cost a broker group its majority." \
            "Repair that first, or set upgrades.allowNodesDown."
fi

if [ "$REPLICAS" -ge "$old_replicas" ] && [ "$BROKER_GROUPS" = "$old_groups" ]; then
    # The cluster may be new, or need this upgrade to run again.
    read_record 2>/dev/null || exit 0
else
    await 20 "the cluster record" read_record ||
        refuse "The cluster does not respond, so it cannot shrink or change its groups. Start it" \
            "first with replicas=$old_replicas and these brokerGroups: $old_groups. $anew"
fi
check_founders "$(wc -l </tmp/nodes)"
check_groups "$(recorded_groups)"
add_groups
remove_nodes
