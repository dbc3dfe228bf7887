# Sourced by the other scripts in this directory.
set -euo pipefail
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# It must not be below /run, /var/lib or /var/log, which the node replaces with its own.
export MOORAGE_CACHE=${MOORAGE_CACHE:-$HOME/.cache/moorage}
export CLUSTER_HOME=$MOORAGE_CACHE/cluster
STATE=$CLUSTER_HOME/state
PROGRAMS=$MOORAGE_CACHE/kubernetes-1.34.3
export PATH=$PROGRAMS/bin:$MOORAGE_CACHE/etcd-3.5.21/bin:$PATH
# These addresses exist only in the cluster's network namespace, which has no link to any other.
NODE_IP=10.244.0.1 PODS=10.244.0.0/24 SERVICES=10.96.0.0/24
NODE_IP6=fd00:244::1 PODS6=fd00:244::/112 SERVICES6=fd00:96::/112
# The cluster's DNS also answers under this domain, for the test of `clusterDomain`.
SECOND_DOMAIN=cloud.test

fail() { echo "error: $*" >&2; exit 1; }

# within SECONDS COMMAND...: repeat the command until it succeeds. Only the last attempt shows its output.
within() {
  local end=$((SECONDS + $1))
  shift
  while ((SECONDS < end)); do "$@" >/dev/null 2>&1 && return; sleep 1; done
  "$@"
}

# Print the PID of the cluster's first process, or fail if no cluster is running.
init_pid() {
  local pid
  pid=$(cat "$STATE/pid" 2>/dev/null) && grep -qsF "tools/testbeds/cluster/node.sh" "/proc/$pid/cmdline" && pgrep -P "$pid"
}
