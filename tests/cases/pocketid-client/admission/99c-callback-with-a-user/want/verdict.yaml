refusedBy: webhook
errors:
- 'spec.callbackUrls[0]: Invalid value: "https://app.example.com@evil.example/cb": must not contain a username: browsers go to ''evil.example'', because
  the part before the @ is not the host'
- 'spec.launchUrl: Invalid value: "https://***@...": must not contain a user name or a password'
- 'spec.backchannelLogoutUrl: Invalid value: "https://***@...": must not contain a user name or a password'
- 'spec.logoUrl: Invalid value: "https://***@...": must not contain a user name or a password'
warnings: []
