refusedBy: webhook
errors:
- 'spec.podTemplate: Invalid value: "{...}": a list item lacks its merge key name'
warnings: []
