refusedBy: ''
errors: []
warnings:
- 'metadata.annotations[moorage.internal/saml-sp-rollover]: has no effect with spec.saml.sp.certificateSecretRef: put the new pair into that Secret'
