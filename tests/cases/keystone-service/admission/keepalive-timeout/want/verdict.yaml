admitted: false
errors:
- 'spec.uwsgi.httpKeepAliveTimeout: Forbidden: is not supported by this release; leave it out: each connection closes after one response'
warnings: []
