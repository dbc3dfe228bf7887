refusedBy: webhook
errors:
- 'spec.name: Invalid value: "My\napp": must not contain control characters or line breaks; remove them'
warnings: []
