case: K16
keystone:
  metadata:
    name: keystone
  spec:
    image:
      repository: moorage/keystone
      tag: 30.0.0
    database:
      embedded: {}
    bootstrap:
      adminPasswordSecretRef:
        name: keystone-admin
    federation:
      proxyImage:
        repository: moorage/keystone-federation-proxy
        tag: "2.4"
world: settled
stored:
- type: IdentityBackendsReady
  status: 'True'
  reason: AllBackendsProjected
  message: '1 attached: acme; acme runs on the last good metadata of its provider: https://idp.acme.test is not answered'
backends:
- name: acme
  type: OIDC
  stale: https://idp.acme.test is not answered
