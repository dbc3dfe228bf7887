admitted: true
errors: []
warnings:
- 'spec.federation.trustedDashboards: https://*.example.org/auth/websso/ is compared literally and * is not a wildcard: list each dashboard'
