refusedBy: ''
errors: []
warnings:
- 'spec.external.url: http sends the API key unencrypted; use https'
