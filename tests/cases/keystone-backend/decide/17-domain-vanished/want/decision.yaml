Waiting:
  reason: DomainNotFound
  message: domain 'corp' is gone and is made anew
  after: 0.0
  keep: true
