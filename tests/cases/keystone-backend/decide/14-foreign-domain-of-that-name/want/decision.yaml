Waiting:
  reason: DomainAlreadyExists
  message: domain 'corp' (id 4ae7b0) was not created by this backend; delete this backend, and create it again with mode Adopt. If an earlier backend created
    the domain, annotate this one with moorage.internal/reclaim-from=4ae7b0
  after: 30.0
  keep: false
