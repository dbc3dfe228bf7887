refusedBy: webhook
errors:
- 'spec.name: Invalid value: "Or\aders": must not contain control characters or line breaks; remove them'
- 'spec.permissions[0].name: Invalid value: "Re\nad": must not contain control characters or line breaks; remove them'
warnings: []
