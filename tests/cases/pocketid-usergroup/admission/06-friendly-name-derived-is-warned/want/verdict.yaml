refusedBy: ''
errors: []
warnings:
- 'spec.friendlyName (defaults to the name): Pocket-ID allows at most 50 characters, this has 51: the server will refuse it'
