"""The registry of services that may receive delegated authority."""
