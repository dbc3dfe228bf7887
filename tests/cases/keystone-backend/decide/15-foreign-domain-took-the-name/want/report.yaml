conditions:
- type: DomainReady
  status: 'False'
  reason: DomainAlreadyExists
  message: domain 'corp' (id 4ae7b0) was not created by this backend; attach to it with mode Adopt
- type: ConfigProjected
  status: 'False'
  reason: WaitingForRollout
  message: domain 'corp' was deleted or renamed in Keystone; the pods roll once it exists again
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: DomainAlreadyExists: domain ''corp'' (id 4ae7b0) was not created by this backend; attach to it with mode Adopt'
status:
  domainLost: true
events:
- 'Warning DomainAlreadyExists: domain ''corp'' (id 4ae7b0) was not created by this backend; attach to it with mode Adopt'
