refusedBy: webhook
errors:
- 'spec.firstName.value: Invalid value: "A\nda": must not contain control characters or line breaks; remove them'
warnings:
- 'spec.customClaims[0].key: Pocket-ID reserves claim sub: the server will refuse it; remove or rename it'
