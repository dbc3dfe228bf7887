refusedBy: ''
errors: []
warnings:
- 'spec.route.parentRefs: the route receives no traffic without a Gateway'
