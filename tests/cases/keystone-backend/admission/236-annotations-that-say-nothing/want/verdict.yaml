refusedBy: ''
errors: []
warnings:
- 'metadata.annotations[moorage.internal/adopt-federation-objects]: has no effect: set it to "true" to adopt existing objects'
- 'metadata.annotations[moorage.internal/saml-sp-rollover]: is one of stage, switch; any other value withdraws a staged pair, as if it were absent'
