"""The mutating and validating admission webhooks."""
