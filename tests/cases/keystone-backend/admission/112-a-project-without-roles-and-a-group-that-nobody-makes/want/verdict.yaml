refusedBy: ''
errors: []
warnings:
- 'spec.mappings[0].local[0].projects[0].roles: without roles nobody can use the project lab'
- 'spec.mappings[0].local[0].group.name: nobody is not among spec.groups; Keystone silently ignores groups that do not exist, so list it there or in a KeystoneProject'
