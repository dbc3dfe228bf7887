refusedBy: ''
errors: []
warnings:
- 'spec.external.url: if this is a different server, all objects are recreated there and the old ones remain with valid secrets; changing the address of
  the same server is safe'
