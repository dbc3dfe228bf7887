refusedBy: ''
errors: []
warnings:
- 'spec.mappings[0].remote[0]: HTTP_OIDC_preferred-username never arrives: environ keys are upper-case with underscores; write HTTP_OIDC_PREFERRED_USERNAME'
- 'spec.mappings[0].remote[1]: HTTP_MELLON_NAME_ID never arrives: the sidecar forwards the claims of this backend as HTTP_OIDC_<CLAIM>'
