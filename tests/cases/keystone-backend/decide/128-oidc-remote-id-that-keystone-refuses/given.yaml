type: OIDC
stored: []
objects: {providers: {}, mappings: {}, groups: {}}
failed: provider
failure: "identity provider: this Keystone accepts remote ids of at most 64 characters, and the issuer or entityID has 75"
refused: true
mount: {carries: false, current: false}
