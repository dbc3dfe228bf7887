#!/bin/bash
# Set up the node and run the cluster's components. up.sh starts this in new namespaces.
. "$(dirname "$0")/common.sh"
[ $PPID = 1 ] && [ $$ = 2 ] || fail "use up.sh"
export KUBECONFIG=$STATE/etc/super-admin.conf KUBECACHEDIR=$STATE/cache
cd "$STATE"; mkdir -p etc/cni lib
start() { "$@" >"log/$1" 2>&1 & }

# Mounts: only this network's sysctls are writable, and only our cgroups are visible.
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

# Network: one bridge, no default route.
hostname node
ip link set lo up
ip link add cni0 address 02:00:00:00:00:01 type bridge
ip address add "$NODE_IP/24" dev cni0
ip link set cni0 up
ip route add "$SERVICES" dev cni0
sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
primary=$NODE_IP node_ips=$NODE_IP ranges="[{\"subnet\": \"$PODS\"}]"
if [ -n "$IPV6" ]; then
  # Pods and Services use IPv6 first. IPv4 remains for the servers that the tests start on the node.
  ip address add "$NODE_IP6/112" dev cni0 nodad
  ip route add "$SERVICES6" dev cni0
  sysctl -qw net.ipv6.conf.all.forwarding=1 net.bridge.bridge-nf-call-ip6tables=1
  primary=$NODE_IP6 node_ips=$NODE_IP6,$NODE_IP ranges="[{\"subnet\": \"$PODS6\"}], $ranges"
  PODS=$PODS6,$PODS SERVICES=$SERVICES6,$SERVICES
fi
cat >etc/cni/10-pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
  "hairpinMode": true, "ipam": {"type": "host-local", "ranges": [$ranges]}}]}
END

cat >etc/containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/moorage-test/pause:1"
restrict_oom_score_adj = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$STATE/etc/cni"}
END
start containerd --config etc/containerd.toml
start etcd --data-dir /run/etcd

# Control plane. kubeadm only generates certificates and kubeconfigs.
pki=$STATE/etc/pki
cat >etc/kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: "$primary"}
nodeRegistration: {name: node, criSocket: "unix:///run/containerd/containerd.sock"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short)
certificatesDir: $pki
encryptionAlgorithm: ECDSA-P256
networking: {serviceSubnet: "$SERVICES"}
END
kubeadm init phase certs all --config etc/kubeadm.yaml
kubeadm init phase kubeconfig all --config etc/kubeadm.yaml --kubeconfig-dir "$STATE/etc"
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address "$primary" --service-cluster-ip-range "$SERVICES" \
  --allow-privileged --authorization-mode Node,RBAC \
  --enable-admission-plugins NodeRestriction,OwnerReferencesPermissionEnforcement --client-ca-file "$pki/ca.crt" \
  --tls-cert-file "$pki/apiserver.crt" --tls-private-key-file "$pki/apiserver.key" --kubelet-preferred-address-types InternalIP \
  --kubelet-client-certificate "$pki/apiserver-kubelet-client.crt" --kubelet-client-key "$pki/apiserver-kubelet-client.key" \
  --service-account-issuer https://kubernetes.default.svc.cluster.local \
  --service-account-key-file "$pki/sa.pub" --service-account-signing-key-file "$pki/sa.key"
within 180 kubectl get --raw /readyz
kubectl create clusterrolebinding kubelet-api --clusterrole system:kubelet-api-admin --user kube-apiserver-kubelet-client
start kube-controller-manager --kubeconfig etc/controller-manager.conf --leader-elect=false --secure-port 0 --root-ca-file "$pki/ca.crt" \
  --use-service-account-credentials --service-account-private-key-file "$pki/sa.key" --flex-volume-plugin-dir /var/lib/flex
start kube-scheduler --kubeconfig etc/scheduler.conf --leader-elect=false --secure-port 0

# Without CAP_SYS_RESOURCE, no limit can be raised and no OOM score lowered.
cat >etc/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletInUserNamespace: true}
authentication: {x509: {clientCAFile: $pki/ca.crt}}
cgroupDriver: cgroupfs
clusterDNS: [$NODE_IP]
clusterDomain: cluster.local
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
failSwapOn: false
evictionHard: {nodefs.available: 100Mi}
imageGCHighThresholdPercent: 100
volumePluginDir: /var/lib/flex
END
start kubelet --config etc/kubelet.yaml --kubeconfig etc/kubelet.conf --node-ip "$node_ips"
start kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr "$PODS" --oom-score-adj 0 \
  --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
cat >etc/Corefile <<END
cluster.local $SECOND_DOMAIN {
  bind $NODE_IP
  kubernetes {
    kubeconfig $KUBECONFIG $(kubectl config current-context)
  }
}
END
start coredns -conf etc/Corefile

# There is no provisioner. Like a cloud's disks, these volumes belong to root until the kubelet applies fsGroup.
for n in $(seq 24); do
  mkdir -p "/var/lib/volumes/$n"
  cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: local-$n}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /var/lib/volumes/$n}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node]}]}]}}
END
done | kubectl create -f -
within 120 kubectl wait --for condition=Ready node/node --timeout 5s
within 60 getent hosts kubernetes.default.svc.cluster.local
touch ready
wait
