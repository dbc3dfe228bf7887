refusedBy: webhook
errors:
- 'spec.apiKeys[0].name: Invalid value: "My Key": results in ada-My Key-key, which is not a valid Secret name; set secretRef'
warnings: []
