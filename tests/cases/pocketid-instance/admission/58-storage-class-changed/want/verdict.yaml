refusedBy: webhook
errors:
- 'spec.persistence.storageClass: Invalid value: "slow": cannot change once the volume exists; use your own claim in existingClaim'
warnings: []
