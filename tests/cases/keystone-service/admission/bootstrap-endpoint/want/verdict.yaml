admitted: false
errors:
- 'spec.bootstrap.publicEndpoint: Invalid value: "https:// keystone": must not contain a space or a control character: remove or percent-encode it'
warnings: []
