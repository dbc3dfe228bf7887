"""Start, stop and find one-machine mode."""
