"""Connect a command to a cluster, and find the kinds and objects that it names."""
