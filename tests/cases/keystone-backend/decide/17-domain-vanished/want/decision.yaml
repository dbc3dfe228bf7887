Waiting:
  reason: DomainNotFound
  message: domain 'corp' was deleted or renamed, and is being restored
  after: 0.0
  keep: true
