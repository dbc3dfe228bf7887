refusedBy: ''
errors: []
warnings:
- 'spec.resource: Pocket-ID removes trailing slashes; tokens carry https://api.example.com'
