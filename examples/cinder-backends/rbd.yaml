# First store the key:
#   ceph auth get-key client.cinder |
#     moorage secret create ceph-client-cinder -n openstack --from-file userKey=-
apiVersion: cinder.openstack.c5c3.io/v1alpha1
kind: CinderBackend
metadata:
  name: rbd-a
  namespace: openstack
spec:
  cinderRef:
    name: cinder
  type: RBD
  rbd:
    pool: volumes
    user: cinder
    monitors:
      - ceph-mon.example.com
    networks:
      - 192.0.2.0/24
    keySecretRef:
      name: ceph-client-cinder
