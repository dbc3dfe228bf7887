refusedBy: ''
errors: []
warnings:
- 'spec.clientID: Pocket-ID allows letters, digits, `.`, `_` and `-` only: the server will refuse it; recreate this resource with another one'
