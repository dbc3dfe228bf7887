#!/bin/bash
# `make cluster`: install the tools, build the images, start a cluster, run tests/cluster and stop it again.
# With CLUSTER_KUBECONFIG, the images are pushed to REGISTRY and the tests run on that cluster instead.
# With LDAP=1, only the images and tests of Keystone with LDAP, and of the upgrade from the latest release, are included.
# The cluster has two nodes, or one with LDAP=1 or IPV6=1. NODES overrides that.
# With BUILD_ONLY=1, it stops after the images.
. "$(dirname "$0")/common.sh"
cd "$HERE/../../.."
tests=(tests/cluster)
[ -z "${LDAP:-}" ] || tests=(tests/cluster/test_{release_upgrade,keystone}.py)
pytest=(.venv/bin/python -m pytest --verbose --verbose --durations="${DURATIONS:-10}" -m "not acceptance" "${@:-${tests[@]}}")

[ "$(id -u)" = 0 ] || fail "make cluster must run as root"
if [ -n "${CLUSTER_KUBECONFIG:-}" ]; then
  [ -f "$CLUSTER_KUBECONFIG" ] || fail "CLUSTER_KUBECONFIG: $CLUSTER_KUBECONFIG is not a file"
  [ -n "${REGISTRY:-}" ] || fail "REGISTRY: required with CLUSTER_KUBECONFIG. Name a registry that the cluster pulls from"
  [ -n "${CLUSTER_HOST_IP:-}" ] || fail "CLUSTER_HOST_IP: required with CLUSTER_KUBECONFIG. Name the address at which pods reach this machine"
else
  [ -d /sys/fs/cgroup/memory ] || fail "the built-in cluster needs cgroup v1. Use a cluster of your own: see CLUSTER_KUBECONFIG in CONTRIBUTING.md"
  REGISTRY=localhost
fi
export REGISTRY
[ -n "${LDAP:-}${IPV6:-}" ] || export NODES=${NODES:-2}

mkdir -p "$CLUSTER_HOME"
exec 9>"$CLUSTER_HOME/lock"
flock --nonblock 9 || fail "another make cluster is running"

echo "== tools"
tools/debian-packages buildah catatonit conntrack containerd containernetworking-plugins iproute2 iptables netavark runc
.venv/bin/python tools/testbeds/conformance.py etcd kubernetes python
[ -n "${LDAP:-}" ] || .venv/bin/python tools/testbeds/keycloak.py
[ -n "${LDAP:-}" ] || .venv/bin/python tools/testbeds/conformance.py gitops gateway-api

if [ -n "${CLUSTER_KUBECONFIG:-}" ]; then
  # The tests replace and delete these, so they must never run on a cluster that is in use.
  existing=$(kubectl --kubeconfig "$CLUSTER_KUBECONFIG" get namespaces,crds --output name)
  if found=$(grep -E 'c5c3\.io$|(pocketid|moorage)\.internal$|/(moorage-system|openstack|moorage-test-.*)$' <<<"$existing"); then
    fail "CLUSTER_KUBECONFIG: the tests need a cluster without Moorage, but this one has ${found//$'\n'/, }"
  fi
fi

echo "== images ($SECONDS s)"
"$HERE/images.sh"
[ -z "${BUILD_ONLY:-}" ] || exit 0

if [ -n "${CLUSTER_KUBECONFIG:-}" ]; then
  echo "== tests ($SECONDS s)"
  exec "${pytest[@]}"
fi

echo "== cluster ($SECONDS s)"
"$HERE/down.sh"
if [ -n "${KEEP:-}" ]; then
  trap 'echo "The cluster is still running. Use it with tools/testbeds/cluster/enter.sh COMMAND, and stop it with tools/testbeds/cluster/down.sh"' EXIT
else
  trap '"$HERE/down.sh"' EXIT
fi
"$HERE/up.sh" 9>&-

echo "== tests ($SECONDS s)"
"$HERE/enter.sh" "${pytest[@]}" 9>&-
echo "== passed ($SECONDS s)"
