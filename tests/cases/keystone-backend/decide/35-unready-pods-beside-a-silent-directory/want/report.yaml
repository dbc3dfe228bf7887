conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: WaitingForRollout
  message: 'every replica runs it, and not all are ready (one may wait for the directory: see condition DirectoryReachable)'
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForRollout: every replica runs it, and not all are ready (one may wait for the directory: see condition DirectoryReachable)'
- type: DirectoryReachable
  status: 'False'
  reason: AddressUnreachable
  message: no answer
status: {}
events:
- 'Warning DirectoryProbeFailed: AddressUnreachable: no answer'
