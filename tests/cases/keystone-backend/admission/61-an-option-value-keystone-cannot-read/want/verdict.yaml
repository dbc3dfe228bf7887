refusedBy: webhook
errors:
- 'spec.extraOptions[auth_pool_size]: Invalid value: "0": auth_pool_size has a value that Keystone cannot read, which would break logins in every domain:
  it expects an integer of at least 1'
- 'spec.extraOptions[group_ad_nesting]: Invalid value: "maybe": group_ad_nesting has a value that Keystone cannot read, which would break logins in every
  domain: it expects true or false'
- 'spec.extraOptions[tls_req_cert]: Invalid value: "hard": tls_req_cert has a value that Keystone cannot read, which would break logins in every domain:
  it expects one of demand, never, allow'
- 'spec.extraOptions[user_enabled_emulation_dn]: Invalid value: "enabled users": user_enabled_emulation_dn has a value that Keystone cannot read, which
  would break logins in every domain: it expects a DN such as cn=enabled_users,ou=groups,dc=example,dc=org'
warnings:
- 'spec.extraOptions[debug_level]: is empty: leave the option out, or write an integer of at least -1'
