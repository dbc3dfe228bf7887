"""The Horizon panel Identity > Service Grants."""
