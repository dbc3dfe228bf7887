step: FederationSecrets
actions:
- GeneratePair keystone-saml-sp
