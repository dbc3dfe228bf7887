config: '[token] expiration: contains a control character or is not a valid option name'
