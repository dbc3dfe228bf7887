Finalized:
- type: Warning
  reason: DomainLeftDisabled
  message: 'domain ''corp'' may have been disabled by the deletion that was begun; to let people log in: openstack domain set --enable corp'
