Waiting:
  reason: DomainAlreadyExists
  message: domain 'corp' (id 4ae7b0) was not created by this backend; rename it
  after: 30.0
  keep: false
