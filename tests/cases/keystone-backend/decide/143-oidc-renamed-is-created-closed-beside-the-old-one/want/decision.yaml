CreateProvider:
  provider:
    id: umbrella
    domain_id: 6b1f0f5c3f0a4a559d0e2f9c1f6f7a11
    enabled: false
    remote_ids:
    - moorage:none:0cdb9ff2927cc0566eff05270f343164
    description: KeystoneIdentityBackend openstack/sso (uid 6b1f0f5c-3f0a-4a55-9d0e-2f9c1f6f7a11), kept by Moorage
    description_is_null: false
    authorization_ttl: null
