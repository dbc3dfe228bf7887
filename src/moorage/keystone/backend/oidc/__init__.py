"""OpenID Connect backends."""
