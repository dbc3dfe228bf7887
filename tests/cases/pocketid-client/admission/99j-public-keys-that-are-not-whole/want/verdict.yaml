refusedBy: ''
errors: []
warnings:
- 'spec.federatedIdentities[0].publicKeys[0].value: y must be set, as a string: the server will refuse it; write "y" with its quotes, kubectl reads a bare
  y as true'
- 'spec.federatedIdentities[0].publicKeys[1].value: e must be set, as a string: the server will refuse it'
- 'spec.federatedIdentities[0].publicKeys[2].value: kty must be set, as a string: the server will refuse it'
