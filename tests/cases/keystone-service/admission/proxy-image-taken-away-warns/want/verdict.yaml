admitted: true
errors: []
warnings:
- 'spec.federation.proxyImage: changes from moorage/keystone-federation-proxy:2.4 to unset: nobody could log in through OIDC or SAML. Restore the lines.
  While an OIDC or SAML backend is in use, the change is held back until forced with the annotation moorage.internal/force-rollout=ids-401565b0'
