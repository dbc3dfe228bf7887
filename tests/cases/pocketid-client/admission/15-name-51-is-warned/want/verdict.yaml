refusedBy: ''
errors: []
warnings:
- 'spec.name: Pocket-ID allows at most 50 characters, this has 51: the server will refuse it'
