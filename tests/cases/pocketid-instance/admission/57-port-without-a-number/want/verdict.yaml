refusedBy: webhook
errors:
- 'spec.serviceTemplate: Invalid value: "{...}": a list item lacks its merge key port'
warnings: []
