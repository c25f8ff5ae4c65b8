#!/bin/sh
# Runs before a node stops. The node serves for up to a minute more while a broker group needs it
# for its majority, and then waits for its clients to move.
set -u

id=$((${POD##*-} + 1))
end=$(($(date +%s) + 60))
while :; do
    raftmq node drain "$id"
    case $? in
    0) break ;;
    1 | 5) [ "$(date +%s)" -lt "$end" ] || exit 1 ;;
    3) exit 0 ;; # It holds no replica.
    *) exit 1 ;;
    esac
    sleep 1
done
exec raftmq node drain "$id" --wait --client-refresh "$CLIENT_REFRESH" \
    --within $((CLIENT_REFRESH + 30))
