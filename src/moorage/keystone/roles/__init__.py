"""The rules for granting, protecting and revoking roles, which backends and projects share."""
