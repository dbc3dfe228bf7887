case: P3
type: OIDC
objects: {providers: {acme: {enabled: false}}}
failed: provider
failure: "PATCH /OS-FEDERATION/identity_providers/acme: Keystone answered 500"
metadata: {generation: 1}
