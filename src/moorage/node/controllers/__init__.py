"""Controllers for the built-in workload kinds."""
