refusedBy: ''
errors: []
warnings:
- 'spec.customClaims[1].key: Pocket-ID reserves claim email: the server will refuse it; remove or rename it'
