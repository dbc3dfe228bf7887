refusedBy: webhook
errors:
- 'spec.external.url: Invalid value: "https://...@id.example.org": must not contain credentials'
warnings: []
