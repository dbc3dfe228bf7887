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
    replicas: 1
  database:
    embedded: {}
  bootstrap:
    adminPasswordSecretRef:
      name: keystone-admin
    # What browsers and the provider call this Keystone: your TLS gateway.
    publicEndpoint: https://127.0.0.40:5443/v3
  federation:
    proxyImage:
      repository: moorage/keystone-federation-proxy
      tag: "2.4-trixie"
    trustedDashboards:
      - https://127.0.0.30:9443/auth/websso/
