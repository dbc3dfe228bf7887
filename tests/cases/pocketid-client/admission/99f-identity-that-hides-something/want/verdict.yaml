refusedBy: webhook
errors:
- 'spec.federatedIdentities[0].issuer: Invalid value: "https://cluster.example.org\u202egro": must not contain control characters or line breaks; remove
  them'
- 'spec.federatedIdentities[0].subject: Invalid value: "system:a\x00b": must not contain control characters or line breaks; remove them'
warnings: []
