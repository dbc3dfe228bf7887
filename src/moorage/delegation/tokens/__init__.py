"""Issuing and validating delegated access tokens."""
