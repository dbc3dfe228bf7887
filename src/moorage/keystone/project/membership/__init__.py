"""The roles that a project manages without a backend: those of users and local groups, and those in no file."""
