reason: ClaimUnusable
message: 'QUERY_STRING must start with HTTP_: other keys of Keystone''s environ are not claims, and any client can set them through the request URL; name
  another key in mappings or remoteIDAttribute'
