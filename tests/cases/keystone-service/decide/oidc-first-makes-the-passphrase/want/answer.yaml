step: FederationSecrets
actions:
- GeneratePassphrase keystone-oidc-crypto-passphrase
