"""KeystoneProjects on real servers."""
