reason: TooLarge
message: 'this backend''s configuration has 265583 bytes, at most 262144 fit: spec.oidc.providerMetadataURL contributes 262144 of them; reduce its size'
