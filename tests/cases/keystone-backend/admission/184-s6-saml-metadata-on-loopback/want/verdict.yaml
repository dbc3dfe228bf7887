refusedBy: ''
errors: []
warnings:
- 'spec.saml.idpMetadata.url: ::1 is a loopback address, and the operator fetches from one only if --allow-private-networks names a loopback network that
  contains it'
