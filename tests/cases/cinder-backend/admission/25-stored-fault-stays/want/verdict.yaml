refusedBy: ''
errors: []
warnings:
- 'spec.nfs.server: changes from nfs.example.com to other: existing volumes do not move, so the change is held back while there are any, unless it is a
  revert'
