refusedBy: webhook
errors:
- 'spec.apiAccess[1].apiRef.name: Duplicate value: "o": is already granted from namespace apps; both would use the same key in the credentials Secret'
warnings: []
