refusedBy: webhook
errors:
- 'spec.oidc.endpoints.authorizationEndpoint: Invalid value: "https:///authorize": must name a host, such as https://idp.example.org/'
- 'spec.oidc.endpoints.tokenEndpoint: Invalid value: "https://idp.example.org/token": must not contain a user or a password: anyone who can read this object
  would see it'
- 'spec.oidc.endpoints.jwksURI: Invalid value: "https://idp.example.org:99999/keys": must name a host, and a port from 1 to 65535 if any'
- 'spec.oidc.endpoints.userinfoEndpoint: Invalid value: "https://evil.example/": must not contain a backslash: browsers read it as a slash'
- 'spec.oidc.endpoints.endSessionEndpoint: Invalid value: "https://idp.example.org/#top": must not have a fragment (#): it is never sent to a server'
- 'spec.oidc.endpoints.introspectionEndpoint: Invalid value: "https://a..b/": must name a host, such as https://idp.example.org/'
warnings: []
