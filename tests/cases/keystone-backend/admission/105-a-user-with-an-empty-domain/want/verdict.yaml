refusedBy: webhook
errors:
- 'spec.mappings[0].local[0].user.domain: Invalid value: "": must have an id or a name: Keystone fails at each login otherwise'
warnings: []
