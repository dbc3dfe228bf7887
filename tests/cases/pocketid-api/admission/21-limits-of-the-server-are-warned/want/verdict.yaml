refusedBy: ''
errors: []
warnings:
- 'spec.name: Pocket-ID allows at most 50 characters, this has 51: the server will refuse it'
- 'spec.permissions[0].key: Pocket-ID allows at most 128 characters, this has 129: the server will refuse it'
- 'spec.permissions[0].name: Pocket-ID allows at most 50 characters, this has 51: the server will refuse it'
- 'spec.permissions[0].description: Pocket-ID allows at most 200 characters, this has 201: the server will refuse it'
