reason: TooLarge
message: 'this backend''s configuration has 262711 bytes, at most 262144 fit: spec.ldap.tls.caBundleSecretRef contributes 262144 of them; reduce its size'
