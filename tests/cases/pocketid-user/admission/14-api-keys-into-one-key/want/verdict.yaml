refusedBy: webhook
errors:
- 'spec.apiKeys[1].secretRef: Duplicate value: "k": is already the Secret for key abc'
warnings: []
