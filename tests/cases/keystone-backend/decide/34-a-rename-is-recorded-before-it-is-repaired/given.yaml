lookup:
  own:
    enabled: false
    name: other
  named: null
