refusedBy: ''
errors: []
warnings:
- 'spec.clientID: before 3.6, Pocket-ID allows letters, digits, `.`, `_` and `-` only: such a server will refuse it; recreate this resource with another
  one'
