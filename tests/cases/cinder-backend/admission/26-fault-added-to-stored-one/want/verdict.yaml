refusedBy: webhook
errors:
- 'spec.nfs.server: Invalid value: "-o": must start and end with a letter or a digit'
warnings:
- 'spec.nfs.server: changes from nfs.example.com to -o: existing volumes do not move, so the change is held back while there are any, unless it is a revert'
