refusedBy: ''
errors: []
warnings:
- 'spec.nfs.path: changes from /volumes to /other: existing volumes do not move, so the change is held back while there are any, unless it is a revert'
