refusedBy: webhook
errors:
- 'spec.name: Duplicate value: "Café": is already claimed by PocketIDUserGroup other'
warnings: []
