admitted: false
errors:
- 'spec.bootstrap.publicEndpoint: Invalid value: "https://keystone.example.org/v3": must not contain a user or a password: anyone who can read this object
  would see it'
warnings: []
