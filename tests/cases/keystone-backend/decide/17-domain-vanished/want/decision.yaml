Waiting:
  reason: DomainNotFound
  message: domain 'corp' was deleted or renamed, and is put back
  after: 0.0
  keep: true
