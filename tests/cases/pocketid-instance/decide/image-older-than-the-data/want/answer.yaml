outcome: Stalled
after: null
ready:
- 'False DowngradeRefused: spec.image: Pocket-ID v2.14.0 is older than 2.17.0, which has migrated the data: revert the tag; to downgrade, restore an older
  backup and set annotation pocketid.internal/allow-downgrade: "true"'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Normal ServerUpgraded: Pocket-ID 2.14.0 replaced 2.17.0'
- 'Warning DowngradeRefused: spec.image: Pocket-ID v2.14.0 is older than 2.17.0, which has migrated the data: revert the tag; to downgrade, restore an older
  backup and set annotation pocketid.internal/allow-downgrade: "true"'
