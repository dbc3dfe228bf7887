"""Service grants: standing permission to act for a user on one project."""
