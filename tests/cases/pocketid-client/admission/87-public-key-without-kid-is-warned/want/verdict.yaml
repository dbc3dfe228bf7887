refusedBy: ''
errors: []
warnings:
- 'spec.federatedIdentities[0].publicKeys[0].value: Pocket-ID requires a kid in every key: the server will refuse it'
- 'spec.federatedIdentities[0].publicKeys[0].value: crv, x, y must be set, as a string: the server will refuse it; write "y" with its quotes, kubectl reads
  a bare y as true'
