refusedBy: webhook
errors:
- 'spec.customClaims[0].key: Invalid value: "a\tb": must not contain control characters or line breaks; remove them'
warnings:
- 'spec.username.value: Pocket-ID allows letters a to z, digits and `_.@-` between them, not ''Ünï code'': the server will refuse it'
