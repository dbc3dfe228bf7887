refusedBy: ''
errors: []
warnings:
- 'spec.persistence.storageClass: has no effect when existingClaim is set'
- 'spec.persistence.size: has no effect when existingClaim is set'
