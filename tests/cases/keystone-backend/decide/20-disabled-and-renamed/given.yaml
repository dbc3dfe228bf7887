status: {domainLost: true}
lookup:
  own:
    enabled: false
    name: other
  named: null
