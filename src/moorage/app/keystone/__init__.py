"""The logic behind Keystone's commands."""
