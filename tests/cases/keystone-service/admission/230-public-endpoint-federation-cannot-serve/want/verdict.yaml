admitted: true
errors: []
warnings:
- 'spec.bootstrap.publicEndpoint: has the path ''/identity;a'', and federation needs an http or https URL with a plain host name, and a path of letters,
  digits, -, _ and dots before /v3: OIDC and SAML backends are not rolled out; while one is in use, the change is held back'
