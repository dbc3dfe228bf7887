admitted: true
errors: []
warnings:
- 'spec.federation.proxyImage: was removed: the OIDC and SAML backends of this Keystone are disabled, their users cannot log in, and the sidecar is then
  removed; set it again to enable them'
