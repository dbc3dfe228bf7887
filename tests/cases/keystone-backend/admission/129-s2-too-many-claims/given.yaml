case: S2
asserts: protected from forgery
object:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: corp-oidc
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
      - type: HTTP_OIDC_0_A_B_C_D_E_F
      - type: HTTP_OIDC_1_A_B_C_D_E_F
      - type: HTTP_OIDC_2_A_B_C_D_E_F
      - type: HTTP_OIDC_3_A_B_C_D_E_F
      - type: HTTP_OIDC_4_A_B_C_D_E_F
      - type: HTTP_OIDC_5_A_B_C_D_E_F
      - type: HTTP_OIDC_6_A_B_C_D_E_F
      - type: HTTP_OIDC_7_A_B_C_D_E_F
      - type: HTTP_OIDC_8_A_B_C_D_E_F
      - type: HTTP_OIDC_9_A_B_C_D_E_F
      - type: HTTP_OIDC_10_A_B_C_D_E_F
      - type: HTTP_OIDC_11_A_B_C_D_E_F
      - type: HTTP_OIDC_12_A_B_C_D_E_F
      - type: HTTP_OIDC_13_A_B_C_D_E_F
      - type: HTTP_OIDC_14_A_B_C_D_E_F
      - type: HTTP_OIDC_15_A_B_C_D_E_F
      local:
      - user:
          name: '{0}'
    - remote:
      - type: HTTP_OIDC_16_A_B_C_D_E_F
      - type: HTTP_OIDC_17_A_B_C_D_E_F
      - type: HTTP_OIDC_18_A_B_C_D_E_F
      - type: HTTP_OIDC_19_A_B_C_D_E_F
      - type: HTTP_OIDC_20_A_B_C_D_E_F
      - type: HTTP_OIDC_21_A_B_C_D_E_F
      - type: HTTP_OIDC_22_A_B_C_D_E_F
      - type: HTTP_OIDC_23_A_B_C_D_E_F
      - type: HTTP_OIDC_24_A_B_C_D_E_F
      - type: HTTP_OIDC_25_A_B_C_D_E_F
      - type: HTTP_OIDC_26_A_B_C_D_E_F
      - type: HTTP_OIDC_27_A_B_C_D_E_F
      - type: HTTP_OIDC_28_A_B_C_D_E_F
      - type: HTTP_OIDC_29_A_B_C_D_E_F
      - type: HTTP_OIDC_30_A_B_C_D_E_F
      - type: HTTP_OIDC_31_A_B_C_D_E_F
      local:
      - user:
          name: '{0}'
