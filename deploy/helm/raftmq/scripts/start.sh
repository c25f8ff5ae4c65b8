#!/bin/sh
# Starts the node of this pod. Pods 0 to 2 found the cluster from broker.conf; the others join it.
set -eu

id=$((${POD##*-} + 1))
set -- --set "nodeId=$id"
if [ "$id" -gt 3 ]; then
    set -- "$@" --set "nodes=$id@$POD.$DOMAIN:10911:20911" --set groups=
fi
if [ -e /tmp/rack ]; then
    set -- "$@" --set "rack=$(cat /tmp/rack)"
fi
exec raftmq-broker -c /etc/raftmq/broker.conf "$@"
