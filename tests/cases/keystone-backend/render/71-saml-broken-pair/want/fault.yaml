reason: KeyPairUnavailable
message: 'key pair Secret keystone-saml-sp: tls.crt is not a PEM certificate; restore it from a backup, or save a copy and delete the Secret to generate
  a new pair, then register the new SP metadata at the identity provider'
