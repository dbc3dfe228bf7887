refusedBy: ''
errors: []
warnings:
- 'spec.callbackUrls[0]: ''https://*example.com/cb'' also matches ''attackerexample.com''; put the wildcard before a dot and your own domain, as in https://*.example.org/cb'
- 'spec.callbackUrls[1]: ''https://*.com/cb'' also matches ''attacker.com''; put the wildcard before a dot and your own domain, as in https://*.example.org/cb'
- 'spec.callbackUrls[2]: ''https://app.example.com*'' also matches ''app.example.comattacker.example''; put the wildcard before a dot and your own domain,
  as in https://*.example.org/cb'
- 'spec.callbackUrls[3]: ''*://app.example.com/cb'' also matches http, which exposes the authorization code; use https'
- 'spec.callbackUrls[4]: ''*://*.apps.example.com/cb'' also matches http, which exposes the authorization code; use https'
- 'spec.callbackUrls[5]: ''**'' has no scheme such as https: the server will refuse it'
- 'spec.callbackUrls[6]: ''https://*:8443/cb'' matches every address, including an attacker''s; use the application''s own host'
