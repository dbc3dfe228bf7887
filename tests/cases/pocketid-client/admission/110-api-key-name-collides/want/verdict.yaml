refusedBy: webhook
errors:
- 'spec.apiAccess[0].apiRef.name: Duplicate value: "orders": its Secret key resource_orders collides with secret.keys.tokenUrl'
warnings: []
