refusedBy: webhook
errors:
- 'spec.saml.protocolID: Invalid value: "cors": is a section of keystone.conf and not an authentication method: nobody could log in; write `protocolID:
  mapped`'
warnings: []
