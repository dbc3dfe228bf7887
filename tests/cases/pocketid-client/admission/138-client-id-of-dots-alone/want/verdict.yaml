refusedBy: rules
errors:
- 'spec.clientID: Invalid value: "..": must not consist only of dots'
warnings: []
