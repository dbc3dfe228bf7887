"""Start, stop and find one-machine mode."""

DEFAULT_DATA = "~/.local/share/moorage"
