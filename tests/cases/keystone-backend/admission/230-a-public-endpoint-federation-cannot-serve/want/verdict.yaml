refusedBy: ''
errors: []
warnings:
- 'spec.keystoneRef: bootstrap.publicEndpoint of Keystone keystone has the path ''/identity'', and federation needs an http or https URL with a plain host
  name and no path but /v3: the backend is not served, so logins through it fail'
