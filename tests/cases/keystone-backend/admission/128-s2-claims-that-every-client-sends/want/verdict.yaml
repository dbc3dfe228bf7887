refusedBy: webhook
errors:
- 'spec.mappings[0].remote[0].type: Invalid value: "HTTP_COOKIE": is a header that every client sends: anybody could forge it'
- 'spec.mappings[0].remote[1].type: Invalid value: "HTTP_OIDC_A_B_C_D_E_F_G_H_I_J": has more than 9 underscores: it has too many spellings to protect from
  forgery'
- 'spec.oidc.remoteIDAttribute: Invalid value: "HTTP_HOST": is a header that every client sends: anybody could forge it'
warnings:
- 'spec.mappings[0].remote[0]: HTTP_COOKIE never arrives: the sidecar forwards the claims of this backend as HTTP_OIDC_<CLAIM>'
