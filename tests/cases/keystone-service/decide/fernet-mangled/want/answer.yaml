outcome: Stalled
reason: FernetKeysInvalid
message: 'Secret "keystone-fernet-keys": key "1" is not URL-safe base64 of 32 bytes. Restore it from a backup; to generate new keys, delete it'
