"""Pure functions of a Cinder's state, one file for each topic."""
