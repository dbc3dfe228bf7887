refusedBy: webhook
errors:
- 'spec.callbackUrls: Too long: has 32785 bytes as JSON; callbackUrls, logoutCallbackUrls, federatedIdentities are limited to 65536 in total but have 65537:
  remove unused entries, use wildcards, or split the client'
warnings: []
