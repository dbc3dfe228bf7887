refusedBy: ''
errors: []
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
- 'spec.oidc.sessionType: must be the same for all OIDC backends of a Keystone; backend other has client-cookie, so these settings are not rolled out until
  all agree'
- 'spec.oidc.stateInputHeaders: must be the same for all OIDC backends of a Keystone; backend other has none, so these settings are not rolled out until
  all agree'
