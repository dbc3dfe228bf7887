case: B80
keystone:
  terminating: true
lookup: null
metadata: {generation: 1}
