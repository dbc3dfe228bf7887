refusedBy: webhook
errors:
- 'spec.resource: Invalid value: "my api": must not contain whitespace or control characters'
warnings: []
