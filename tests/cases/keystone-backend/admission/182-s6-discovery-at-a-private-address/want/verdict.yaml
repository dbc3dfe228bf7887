refusedBy: ''
errors: []
warnings:
- 'spec.oidc.issuer: 10.20.0.7 is a private address, and the operator fetches from one only if --allow-private-networks names a network that contains it'
