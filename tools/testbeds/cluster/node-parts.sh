# The steps that both nodes take. They run in the node's own directory and namespaces.
start() { "$@" >"log/$1" 2>&1 & }

# Only this network's sysctls are writable, and only our cgroups are visible.
isolate_mounts() {
  mount --bind /proc/sys /proc/sys
  mount --bind /proc/sys/net /proc/sys/net
  mount -o remount,bind,ro /proc/sys
  # The kubelet requires these values. It reads them from plain files, so the kernel's stay as they are.
  for pair in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
    echo "${pair#*=}" >"etc/${pair#*/}"; mount --bind -o ro "etc/${pair#*/}" "/proc/sys/${pair%=*}"
  done
  umount -R /sys/fs/cgroup
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  while IFS=: read -r _ controller _; do
    case $controller in
      "") mount -m -t cgroup2 cgroup2 /sys/fs/cgroup/unified ;;
      name=*) mount -m -t cgroup -o "none,$controller" cgroup "/sys/fs/cgroup/${controller#name=}" ;;
      *) mount -m -t cgroup -o "$controller" cgroup "/sys/fs/cgroup/$controller" ;;
    esac
  done </proc/self/cgroup
  echo "nameserver $NODE_IP" >etc/resolv.conf; mount --bind etc/resolv.conf /etc/resolv.conf
  mount -t tmpfs tmpfs /run
  mount --bind lib /var/lib
  mount --bind log /var/log
  mount --make-rshared / # unshare made them private, so these are new peer groups
  [ ! -w /proc/sys/vm/swappiness ]
}

# start_containerd POD_RANGES
start_containerd() {
  cat >etc/cni/10-pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
  "hairpinMode": true, "ipam": {"type": "host-local", "ranges": [$1]}}]}
END

  cat >etc/containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/moorage-test/pause:1"
restrict_oom_score_adj = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$PWD/etc/cni"}
END
  start containerd --config etc/containerd.toml
}

# start_kubelet NODE_IPS POD_CIDRS
start_kubelet() {
  start kubelet --config "$STATE/etc/kubelet.yaml" --kubeconfig etc/kubelet.conf --node-ip "$1"
  start kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr "$2" --oom-score-adj 0 \
    --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}
