"""Log in to an existing cloud with clouds.yaml, as the commands do."""
