refusedBy: ''
errors: []
warnings:
- 'spec.encryptionKey.value: is visible to anyone who can read the resource; use a Secret (valueFrom)'
