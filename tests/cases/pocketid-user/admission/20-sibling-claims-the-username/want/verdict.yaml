refusedBy: webhook
errors:
- 'spec.username.value: Duplicate value: "Bob": is already claimed by PocketIDUser bob (case-insensitive)'
warnings: []
