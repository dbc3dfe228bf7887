refusedBy: ''
errors: []
warnings:
- 'spec.appUrl: without it, the token issuer is a cluster-internal address that browsers cannot reach'
