"""Find out why pods and workloads fail."""
