reason: UnsafeValue
message: key clientSecret of client Secret acme-client contains a control character
