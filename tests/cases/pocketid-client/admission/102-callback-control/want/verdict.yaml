refusedBy: webhook
errors:
- 'spec.callbackUrls[0]: Invalid value: "https://a.example.com/\a": must not contain whitespace or control characters'
warnings: []
