case: P3, C16
keystone:
  api_ready: false
lookup: null
metadata: {generation: 1}
