refusedBy: webhook
errors:
- 'spec.resource: Invalid value: "//": must not consist only of slashes'
warnings: []
