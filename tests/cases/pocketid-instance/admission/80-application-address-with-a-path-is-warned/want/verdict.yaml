refusedBy: ''
errors: []
warnings:
- 'spec.appUrl: Pocket-ID requires an origin without a path: the server will not start'
