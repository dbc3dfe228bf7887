admitted: true
errors: []
warnings:
- 'spec.bootstrap.publicEndpoint: has the path ''/identity'', and federation needs an http or https URL with a plain host name and no path but /v3: OIDC
  and SAML backends are not served, and attached ones are disabled'
