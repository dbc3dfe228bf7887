reason: OptionRefused
message: 'option debug_level has a value that Keystone cannot read, which would break logins in every domain: it expects an integer of at least -1'
