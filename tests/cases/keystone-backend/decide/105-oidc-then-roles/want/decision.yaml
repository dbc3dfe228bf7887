GrantRoles:
  grants:
  - holder: group-eng
    role: role-member
    scope:
      kind: domain
      id: 6b1f0f5c3f0a4a559d0e2f9c1f6f7a11
      inherited: false
    kind: group
