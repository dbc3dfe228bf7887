refusedBy: webhook
errors:
- 'spec.oidc.remoteIDAttribute: Invalid value: "REQUEST_URI": must start with HTTP_: other keys of Keystone''s environ are not claims, and any client can
  set them through the request URL'
warnings: []
