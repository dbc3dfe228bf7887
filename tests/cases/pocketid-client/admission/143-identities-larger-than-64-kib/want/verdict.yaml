refusedBy: webhook
errors:
- 'spec.federatedIdentities: Too long: has 69939 bytes as JSON; callbackUrls, logoutCallbackUrls, federatedIdentities are limited to 65536 in total but
  have 69939: remove unused entries, use wildcards, or split the client'
warnings: []
