reason: UnsafeValue
message: key password of bind Secret corp-ldap-bind contains a control character
