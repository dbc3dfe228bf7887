"""Read the configuration that a deployment has before an export is installed."""
