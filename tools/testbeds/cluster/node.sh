#!/bin/bash
# Set up the first node and run the cluster's components. up.sh starts this in new namespaces.
. "$(dirname "$0")/common.sh"
[ $PPID = 1 ] && [ $$ = 2 ] || fail "use up.sh"
export KUBECONFIG=$STATE/etc/super-admin.conf KUBECACHEDIR=$STATE/cache
cd "$STATE"; mkdir -p etc/cni lib
. "$HERE/node-parts.sh"

isolate_mounts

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
start_containerd "$ranges"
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
# A pod can stay Pending after its claim is bound, until a retry that by default comes after five minutes.
start kube-scheduler --kubeconfig etc/scheduler.conf --leader-elect=false --secure-port 0 --pod-max-in-unschedulable-pods-duration 20s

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
start_kubelet "$node_ips" "$PODS"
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
for n in $(seq 48); do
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
