refusedBy: ''
errors: []
warnings:
- 'spec.oidc.responseType: mod_auth_openidc supports code, code id_token, code id_token token, code token, id_token, id_token token; it uses code instead
  of ''a;b'''
