admitted: false
errors:
- 'spec.cache.servers[0]: Invalid value: "a:11211\nbackend = x": must be host:port, without line breaks or commas'
warnings: []
