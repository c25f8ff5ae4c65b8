#!/bin/sh
# What before.sh and after.sh share; the chart puts it in front of them.
set -eu

refuse() {
    printf '%s\n' "$*" >&2
    exit 1
}

# Helm may have stopped waiting for the Job after a change. Only that Job has CHANGE.
check_current() {
    [ -z "${CHANGE-}" ] || [ "$(cat /state/change 2>/dev/null || echo "$CHANGE")" = "$CHANGE" ] ||
        refuse "A later change has begun, so this one ends here."
}

# await SECONDS WHAT COMMAND...: with 0 seconds, only the Job's deadline ends it.
await() {
    end=$(($1 > 0 ? $(date +%s) + $1 : 0))
    what=$2
    shift 2
    "$@" 2>/dev/null && return
    echo "Waiting for $what."
    until "$@"; do
        [ "$end" = 0 ] || [ "$(date +%s)" -lt "$end" ] || return 1
        sleep 2
        check_current
    done
}

# Fills /tmp/nodes with "ID STATE STATUS ..." and /tmp/groups with "NAME STATE NODES RACKS LEADER ...".
read_record() {
    raftmq node list --record >/tmp/table && sed 1d /tmp/table >/tmp/nodes &&
        raftmq broker-group list >/tmp/table &&
        sed '1d; /^raftmq\.metadata /d' /tmp/table >/tmp/groups
}

# check_groups NAMES: the cluster's groups must be the first ones of brokerGroups.
check_groups() {
    case "$BROKER_GROUPS " in
    "$1 "*) ;;
    *) refuse "brokerGroups must begin with the cluster's groups, also the retired ones: $1" ;;
    esac
}

recorded_groups() { awk '{ printf "%s%s", (NR > 1 ? " " : ""), $1 }' /tmp/groups; }

surplus_nodes() {
    awk -v keep="$REPLICAS" '$1 > keep + 0 && $2 != "removed" { print $1 }' /tmp/nodes | sort -rn
}

# Runs a command that starts an operation.
change() {
    check_current
    [ "$ACCEPT_WARNINGS" = false ] || set -- "$@" --yes
    raftmq "$@" --grace $((CLIENT_REFRESH + 5))
}
