"""Back up and restore the data directory of one-machine mode."""
