#!/bin/bash
# Run a command on the node, with the cluster's kubeconfig: enter.sh kubectl get pods -A
. "$(dirname "$0")/common.sh"
pid=$(init_pid) || fail "no cluster is running. Start one with: KEEP=1 make cluster"
export KUBECONFIG=$STATE/etc/super-admin.conf KUBECACHEDIR=$STATE/cache
export CLUSTER_KUBECONFIG=$KUBECONFIG CLUSTER_HOST_IP=$NODE_IP CLUSTER_SECOND_DOMAIN=$SECOND_DOMAIN REGISTRY=localhost
exec nsenter --target "$pid" --net --mount --pid --uts --ipc --wdns="$PWD" "$@"
