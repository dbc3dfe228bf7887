case: P3
type: OIDC
keystone: {api_ready: false}
lookup: null
metadata: {generation: 1}
