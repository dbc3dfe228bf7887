refusedBy: webhook
errors:
- 'spec.callbackUrls[0]: Invalid value: "https://a.example.com/ cb": must not contain whitespace or control characters'
warnings: []
