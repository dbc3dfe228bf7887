admitted: false
errors:
- 'spec.federation.trustedDashboards[0]: Invalid value: "ftp://x": must start with http:// or https://'
- 'spec.federation.trustedDashboards[1]: Invalid value: "https://": must name a host, such as https://idp.example.org/'
- 'spec.federation.trustedDashboards[2]: Invalid value: "https://d.acme.test/a b": must not contain a space or a control character: remove or percent-encode
  it'
- 'spec.federation.trustedDashboards[4]: Duplicate value: "https://ok.acme.test/"'
warnings: []
