reason: UnsafeValue
message: option suffix of section [ldap] contains a control character
