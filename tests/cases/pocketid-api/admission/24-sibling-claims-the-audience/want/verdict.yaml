refusedBy: webhook
errors:
- 'spec.resource: Duplicate value: "https://api.example.com": is already claimed by PocketIDAPI other'
warnings: []
