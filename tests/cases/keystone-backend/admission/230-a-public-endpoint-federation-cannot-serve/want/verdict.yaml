refusedBy: ''
errors: []
warnings:
- 'spec.keystoneRef: bootstrap.publicEndpoint of Keystone keystone has the path ''/identity;a'', and federation needs an http or https URL with a plain
  host name, and a path of letters, digits, -, _ and dots before /v3: the backend is not rolled out, so logins through it fail'
