refusedBy: webhook
errors:
- 'spec.friendlyName: Invalid value: "Ad\amins": must not contain control characters or line breaks; remove them'
warnings: []
