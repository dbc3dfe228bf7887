case: P3, C16
lookup:
  unknown: 'GET /domains: Keystone did not answer in time'
metadata: {generation: 1}
