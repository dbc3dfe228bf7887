EnableProvider:
  id: acme
