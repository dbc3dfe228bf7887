refusedBy: webhook
errors:
- 'spec.userID: Duplicate value: "0b5b2a3c-1d2e-4f50-8a6b-7c8d9e0f1a2b": is already claimed by PocketIDUser other'
warnings: []
