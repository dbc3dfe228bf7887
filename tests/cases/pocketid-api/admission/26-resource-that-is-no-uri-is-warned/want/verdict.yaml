refusedBy: ''
errors: []
warnings:
- 'spec.resource: Pocket-ID requires a URI without a fragment, such as https://api.example.com or urn:example:api: the server will refuse this'
