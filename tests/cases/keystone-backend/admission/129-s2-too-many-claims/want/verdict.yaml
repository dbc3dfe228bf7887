refusedBy: webhook
errors:
- 'spec.mappings: Invalid value: "<rules>": its claims have 4098 spellings, at most 2048 can be protected from forgery, and each underscore in a name doubles
  them: use fewer claims or shorter names; the longest: HTTP_OIDC_0_A_B_C_D_E_F (128), HTTP_OIDC_1_A_B_C_D_E_F (128), HTTP_OIDC_10_A_B_C_D_E_F (128)'
warnings: []
