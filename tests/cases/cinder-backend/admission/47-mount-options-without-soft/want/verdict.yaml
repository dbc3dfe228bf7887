refusedBy: ''
errors: []
warnings:
- 'spec.nfs.mountOptions: a hard mount blocks the service while the server is unreachable; use soft'
