# Keystone policy override that refuses new trusts with 403. Existing trusts work until they expire or are deleted.
"identity:create_trust": "!"
