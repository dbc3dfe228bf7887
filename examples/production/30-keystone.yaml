apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: Keystone
metadata:
  name: keystone
  namespace: openstack
spec:
  image:
    repository: moorage/keystone
    tag: 30.0.0-trixie
  deployment:
    replicas: 2
  database:
    host: galera.openstack.svc.cluster.local
    database: keystone
    secretRef:
      name: keystone-db
    tls:
      caBundleSecretRef:
        name: servers-ca
  cache:
    servers:
      - cache-1.example.com:11211
      - cache-2.example.com:11211
      - cache-3.example.com:11211
  bootstrap:
    adminPasswordSecretRef:
      name: keystone-admin
