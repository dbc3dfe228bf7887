refusedBy: webhook
errors:
- 'spec.persistence.accessModes: Invalid value: ["ReadWriteMany"]: cannot change once the volume exists; use your own claim in existingClaim'
warnings: []
