case: ''
asserts: backtracks exponentially
object:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: corp-idp
    namespace: openstack
  spec:
    keystoneRef:
      name: keystone
    domain:
      name: corp
    type: OIDC
    oidc:
      issuer: https://idp.example.org/realms/corp
      clientID: keystone
      clientSecretRef:
        name: oidc-client
    mappings:
    - remote:
      - type: HTTP_OIDC_SUB
      - type: HTTP_OIDC_GROUPS
        regex: true
        anyOneOf:
        - ^(a+)+0$
        - ^(a+)+1$
        - ^(a+)+2$
        - ^(a+)+3$
        - ^(a+)+4$
        - ^(a+)+5$
        - ^(a+)+6$
        - ^(a+)+7$
        - ^(a+)+8$
        - ^(a+)+9$
        - ^(a+)+10$
        - ^(a+)+11$
        - ^(a+)+12$
        - ^(a+)+13$
        - ^(a+)+14$
        - ^(a+)+15$
        - ^(a+)+16$
        - ^(a+)+17$
        - ^(a+)+18$
        - ^(a+)+19$
        - ^(a+)+20$
        - ^(a+)+21$
        - ^(a+)+22$
        - ^(a+)+23$
        - ^(a+)+24$
        - ^(a+)+25$
        - ^(a+)+26$
        - ^(a+)+27$
        - ^(a+)+28$
        - ^(a+)+29$
        - ^(a+)+30$
        - ^(a+)+31$
      - type: HTTP_OIDC_NAME
        regex: true
        anyOneOf:
        - ^(b+)+$
      local:
      - user:
          name: '{0}'
siblings: []
old:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: corp-idp
    namespace: openstack
  spec:
    keystoneRef:
      name: keystone
    domain:
      name: corp
    type: OIDC
    oidc:
      issuer: https://idp.example.org/realms/corp
      clientID: keystone
      clientSecretRef:
        name: oidc-client
    mappings:
    - remote:
      - type: HTTP_OIDC_SUB
      - type: HTTP_OIDC_GROUPS
        regex: true
        anyOneOf:
        - ^(a+)+0$
        - ^(a+)+1$
        - ^(a+)+2$
        - ^(a+)+3$
        - ^(a+)+4$
        - ^(a+)+5$
        - ^(a+)+6$
        - ^(a+)+7$
        - ^(a+)+8$
        - ^(a+)+9$
        - ^(a+)+10$
        - ^(a+)+11$
        - ^(a+)+12$
        - ^(a+)+13$
        - ^(a+)+14$
        - ^(a+)+15$
        - ^(a+)+16$
        - ^(a+)+17$
        - ^(a+)+18$
        - ^(a+)+19$
        - ^(a+)+20$
        - ^(a+)+21$
        - ^(a+)+22$
        - ^(a+)+23$
        - ^(a+)+24$
        - ^(a+)+25$
        - ^(a+)+26$
        - ^(a+)+27$
        - ^(a+)+28$
        - ^(a+)+29$
        - ^(a+)+30$
        - ^(a+)+31$
      local:
      - user:
          name: '{0}'
