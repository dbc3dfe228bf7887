admitted: false
errors:
- 'spec.uwsgi.httpKeepAliveTimeout: Invalid value: httpKeepAliveTimeout requires httpKeepAlive'
- 'spec.uwsgi.httpKeepAliveTimeout: Forbidden: is not supported by this release; leave it out: each connection closes after one response'
warnings: []
