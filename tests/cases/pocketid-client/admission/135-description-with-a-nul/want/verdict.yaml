refusedBy: webhook
errors:
- 'spec.description: Invalid value: "a\x00b": must not contain control characters other than tabs and line breaks; remove them'
warnings: []
