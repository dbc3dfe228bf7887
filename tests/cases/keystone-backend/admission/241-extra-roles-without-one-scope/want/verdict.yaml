refusedBy: webhook
errors:
- 'spec.groups[0].extraRoleAssignments[0]: Invalid value: "member": exactly one of project, domainName or system must be set'
- 'spec.groups[0].extraRoleAssignments[1]: Invalid value: "member": exactly one of project, domainName or system must be set'
- 'spec.groups[0].extraRoleAssignments[2]: Invalid value: "member": a system role is global and not inherited: remove roleDomain and inherited'
warnings: []
