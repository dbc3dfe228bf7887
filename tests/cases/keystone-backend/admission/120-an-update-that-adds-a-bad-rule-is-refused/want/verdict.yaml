refusedBy: webhook
errors:
- 'spec.mappings[1].remote[1].regex: Invalid value: true: regex needs anyOneOf or notAnyOf, or a whitelist or blacklist'
warnings: []
