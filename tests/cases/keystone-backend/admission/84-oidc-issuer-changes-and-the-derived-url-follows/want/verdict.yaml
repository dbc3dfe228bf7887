refusedBy: ''
errors: []
warnings:
- 'spec.oidc.issuer: changes from https://idp.example.org/realms/corp to https://idp.example.org/realms/new: unless this is the same provider, its users
  get new IDs, or the accounts of earlier users with the same claim; give another provider its own backend; unless it is a revert, the change is held back
  until forced with the annotation moorage.internal/force-rollout=ids-588b3960'
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
