refusedBy: ''
errors: []
warnings:
- 'spec.persistence.existingClaim: changes from main-data to mine: the data does not move, so the server may start without its users and clients; unless
  it is a revert, the change is held back until forced with the annotation moorage.internal/force-rollout=ids-480f8989'
