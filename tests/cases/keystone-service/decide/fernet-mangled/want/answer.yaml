outcome: Stalled
reason: FernetKeysInvalid
message: 'Secret "keystone-fernet-keys": key "1" is not URL-safe base64 of 32 bytes. Restore it from a backup. To generate new keys instead, save a copy
  and delete it; existing tokens are rejected'
