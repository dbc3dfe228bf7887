refusedBy: ''
errors: []
warnings:
- 'spec.saml.idpEntityID: has 65 characters, and stock Keystone 30 refuses remote ids of more than 64: the backend will report RefusedByKeystone'
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
