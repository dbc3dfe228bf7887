#!/bin/bash
# Add the second node. Its namespaces are inside those of the first, so down.sh stops it too.
# It starts cordoned, because most tests expect one node. `ip link set node2 down` on the first node cuts it off.
. "$(dirname "$0")/common.sh"
. "$HERE/node-parts.sh"
name=node2
address=10.244.0.254
pods=10.244.2.0/24
[ "$(hostname)" = node ] || fail "use up.sh"
mkdir -p "$STATE/$name"/{etc/cni,lib,log}
cd "$STATE/$name"

launch() {
  kubeadm kubeconfig user --config "$STATE/etc/kubeadm.yaml" --client-name "system:node:$name" --org system:nodes >etc/kubelet.conf
  (
    # Each kubelet needs its own cgroup root, or it removes the other's pods as orphans.
    for root in /sys/fs/cgroup/*; do
      mkdir -p "$root/$name"
      if [ "${root##*/}" = cpuset ]; then for file in cpus mems; do cat "$root/cpuset.$file" >"$root/$name/cpuset.$file"; done; fi
      echo $BASHPID >"$root/$name/cgroup.procs"
    done
    exec setsid unshare --net --mount --pid --cgroup --uts --ipc --fork --kill-child --mount-proc catatonit -- "$HERE/worker.sh" inside
  ) </dev/null >log/node 2>&1 &
  # The name excludes the short-lived children that prepare the cgroups.
  within 30 pgrep -P $! -x catatonit || fail "$name did not start"
  pgrep -P $! -x catatonit >pid

  # The first node's pods must never get this node's address.
  mkdir -p /var/lib/cni/networks/pods
  echo "$name" >"/var/lib/cni/networks/pods/$address"

  ip link add "$name" type veth peer name eth0 netns "$(cat pid)"
  ip link set "$name" master cni0 up
  bridge link set dev "$name" hairpin on
  ip route replace "$pods" via "$address"

  within 120 kubectl wait --for condition=Ready "node/$name" --timeout 5s
  kubectl cordon "$name" >/dev/null
}

run_node() {
  [ $PPID = 1 ] && [ $$ = 2 ] || fail "use up.sh"
  umount --lazy /run /var/lib /var/log # the first node's
  isolate_mounts

  hostname "$name"
  within 30 ip link set eth0 up
  ip link set lo up
  ip address add "$address/24" dev eth0
  ip route add "$SERVICES" via "$NODE_IP"
  sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1

  start_containerd "[{\"subnet\": \"$pods\"}]"
  within 60 test -S /run/containerd/containerd.sock
  start_kubelet "$address" "$pods"
  wait
}

if [ "${1:-}" = inside ]; then run_node; else launch; fi
