reason: ClaimUnusable
message: 'HTTP_OIDC_A_B_C_D_E_F_G_H_I_J has more than 9 underscores: it has too many spellings to protect from forgery; name another key in mappings or
  remoteIDAttribute'
