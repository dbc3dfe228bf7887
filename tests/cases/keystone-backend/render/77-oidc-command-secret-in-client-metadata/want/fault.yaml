reason: UnsafeValue
message: key clientSecret of client Secret acme-client starts with exec:, which the module would run
