"""OpenStackClient commands for service grants."""
