refusedBy: webhook
errors:
- 'spec.clientID: Duplicate value: "shared": is already claimed by PocketIDOIDCClient other'
warnings: []
