"""The backup service and its target."""
