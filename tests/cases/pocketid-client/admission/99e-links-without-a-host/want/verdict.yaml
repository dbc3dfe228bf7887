refusedBy: ''
errors: []
warnings:
- 'spec.backchannelLogoutUrl: ''file:///etc/passwd'' is not a URL with a scheme and a host: the server will refuse it'
