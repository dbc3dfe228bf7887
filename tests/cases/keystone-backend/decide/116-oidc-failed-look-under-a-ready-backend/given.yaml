case: P3, C16
type: OIDC
lookup: {unknown: "GET /domains/x: Keystone answered 500"}
metadata: {generation: 1}
