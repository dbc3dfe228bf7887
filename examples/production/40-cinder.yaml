apiVersion: cinder.openstack.c5c3.io/v1alpha1
kind: Cinder
metadata:
  name: cinder
  namespace: openstack
spec:
  openStackRelease: "2026.2"
  image:
    repository: moorage/cinder
    tag: 29.0.0
  database:
    host: galera.openstack.svc.cluster.local
    database: cinder
    secretRef:
      name: cinder-db
    tls:
      caBundleSecretRef:
        name: servers-ca
  messaging:
    hosts:
      - mq-1.example.com
      - mq-2.example.com
      - mq-3.example.com
    vhost: cinder
    secretRef:
      name: cinder-broker
    tls:
      caBundleSecretRef:
        name: servers-ca
  keystoneEndpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  serviceUser:
    secretRef:
      name: cinder-service-user
  # Creates the service user and the catalog entry in Keystone.
  bootstrap:
    adminPasswordSecretRef:
      name: keystone-admin
  api:
    deployment:
      replicas: 2
  scheduler:
    deployment:
      replicas: 2
  # Only Keystone caches tokens. With a cache of its own, Cinder accepts a revoked token for up to five minutes.
  extraConfig:
    keystone_authtoken:
      token_cache_time: "-1"
