# First store the key:
#   ceph auth get-key client.cinder-backup |
#     moorage secret create ceph-client-cinder-backup -n openstack --from-file userKey=-
apiVersion: cinder.openstack.c5c3.io/v1alpha1
kind: CinderBackupBackend
metadata:
  name: backups
  namespace: openstack
spec:
  cinderRef:
    name: cinder
  type: RBD
  rbd:
    pool: backups
    user: cinder-backup
    monitors:
      - ceph-mon.example.com
    networks:
      - 192.0.2.0/24
    keySecretRef:
      name: ceph-client-cinder-backup
