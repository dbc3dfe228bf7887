refusedBy: webhook
errors:
- 'spec.federatedIdentities: Too long: has 69514 bytes as JSON; callbackUrls, logoutCallbackUrls, federatedIdentities are limited to 65536 in total but
  have 69514: remove unused entries, use wildcards, or split the client'
warnings: []
