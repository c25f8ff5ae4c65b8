#!/bin/sh
# Writes a label of this pod's Kubernetes node to /tmp/rack. The downward API has no node labels.
set -eu

# After a reboot of the host, the node must start without the API server.
[ ! -s /tmp/rack ] || exit 0

case $KUBERNETES_SERVICE_HOST in
*:*) server="[$KUBERNETES_SERVICE_HOST]" ;;
*) server=$KUBERNETES_SERVICE_HOST ;;
esac
node=$(printf 'Authorization: Bearer %s\n' "$(cat /api/token)" |
    curl --silent --show-error --fail --max-time 20 --noproxy '*' --cacert /api/ca.crt \
        --header @- --header 'Accept: application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1' \
        "https://$server:$KUBERNETES_SERVICE_PORT/api/v1/nodes/$HOST?pretty=true")
rack=$(printf '%s\n' "$node" | awk -F '"' -v label="$RACK_LABEL" '
    /^    "labels": \{$/ { inside = 1; next }
    /^    \}/ { inside = 0 }
    inside && $2 == label { print $4 }')
if [ -z "$rack" ]; then
    echo "The Kubernetes node $HOST has no label $RACK_LABEL, which placement.rackLabel names." >&2
    exit 1
fi
printf '%s\n' "$rack" >/tmp/rack.new
mv /tmp/rack.new /tmp/rack
