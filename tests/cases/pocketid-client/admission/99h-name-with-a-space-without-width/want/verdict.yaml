refusedBy: webhook
errors:
- 'spec.name: Invalid value: "my\u200b-app": must not contain control characters or line breaks; remove them'
warnings: []
