conditions:
- type: DomainReady
  status: 'False'
  reason: DomainAlreadyExists
  message: domain 'corp' (id 4ae7b0) was not created by this backend; delete this backend, and create it again with mode Adopt. If an earlier backend created
    the domain, annotate this one with moorage.internal/reclaim-from=4ae7b0
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: DomainAlreadyExists: domain ''corp'' (id 4ae7b0) was not created by this backend; delete this backend, and create it again with
    mode Adopt. If an earlier backend created the domain, annotate this one with moorage.internal/reclaim-from=4ae7b0'
status:
  expiries: null
  nextExpiry: null
events:
- 'Warning DomainAlreadyExists: domain ''corp'' (id 4ae7b0) was not created by this backend; delete this backend, and create it again with mode Adopt. If
  an earlier backend created the domain, annotate this one with moorage.internal/reclaim-from=4ae7b0'
