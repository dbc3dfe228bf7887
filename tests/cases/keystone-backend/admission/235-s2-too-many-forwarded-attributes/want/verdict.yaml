refusedBy: webhook
errors:
- 'spec.saml.forwardAttributes: Invalid value: "<names>": its claims have 16390 spellings, at most 2048 can be protected from forgery, and each underscore
  in a name doubles them: use fewer claims or shorter names; the longest: HTTP_MELLON_A_B_C_D_E_F_G_H_I0 (512), HTTP_MELLON_A_B_C_D_E_F_G_H_I1 (512), HTTP_MELLON_A_B_C_D_E_F_G_H_I10
  (512)'
warnings: []
