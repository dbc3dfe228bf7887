refusedBy: webhook
errors:
- 'spec.name: Duplicate value: "Ops": is already claimed by PocketIDUserGroup other'
warnings: []
