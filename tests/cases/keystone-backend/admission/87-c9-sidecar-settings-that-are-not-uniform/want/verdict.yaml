refusedBy: ''
errors: []
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
- 'spec.oidc.sessionType: must be the same for all OIDC backends of a Keystone; backend other has client-cookie'
- 'spec.oidc.stateInputHeaders: must be the same for all OIDC backends of a Keystone; backend other has none'
