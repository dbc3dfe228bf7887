admitted: false
errors:
- 'spec.extraConfig[token]: Invalid value: "expirations": Keystone 29.1.0 has no such option in this section; did you mean expiration?'
warnings: []
