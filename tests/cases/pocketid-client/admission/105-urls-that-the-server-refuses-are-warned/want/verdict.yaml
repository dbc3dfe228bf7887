refusedBy: ''
errors: []
warnings:
- 'spec.launchUrl: ''app'' has no scheme, or nothing after it: the server will refuse it; use a URL such as https://app.example.org'
- 'spec.backchannelLogoutUrl: ''/logout'' is not a URL with a scheme and a host: the server will refuse it'
- 'spec.scim.endpoint: ''scim'' is not a URL with a scheme and a host: the server will refuse it'
