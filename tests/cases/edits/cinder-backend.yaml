base:
  apiVersion: cinder.openstack.c5c3.io/v1alpha1
  kind: CinderBackend
  metadata: {name: fast, namespace: openstack}
  spec:
    cinderRef: {name: cinder}
    type: RBD
    rbd: {pool: first, user: cinder, monitors: [mon-a], networks: [10.0.0.0/24], keySecretRef: {name: key}}
cases:
  pool: {old: {}, new: {rbd: {pool: second}}, warnings: [spec.rbd.pool]}
  all-monitors: {old: {}, new: {rbd: {monitors: [mon-b]}}}
  monitor-added: {old: {}, new: {rbd: {monitors: ["mon-a:3300", mon-b]}}}
  export:
    old: {type: NFS, rbd: null, nfs: {server: one, path: /first}}
    new: {type: NFS, rbd: null, nfs: {server: two, path: /second}}
    warnings: [spec.nfs.server, spec.nfs.path]
  zone: {old: {}, new: {extraOptions: {backend_availability_zone: b}}, warnings: ["spec.extraOptions[backend_availability_zone]"]}
  wrong-types:
    new: {extraOptions: {rbd_store_chunk_size: 4M, report_discard_supported: maybe, max_over_subscription_ratio: 2x}}
    errors:
      - spec.extraOptions[max_over_subscription_ratio]
      - spec.extraOptions[rbd_store_chunk_size]
      - spec.extraOptions[report_discard_supported]
  readable-values: {new: {extraOptions: {rbd_store_chunk_size: "8", report_discard_supported: "Yes", max_over_subscription_ratio: auto}}}
  option-of-another-driver: {new: {extraOptions: {nfs_mount_attempts: many}}}
  command: {new: {extraOptions: {volume_clear_ionice: sh}}, errors: ["spec.extraOptions[volume_clear_ionice]"]}
