"""Read what one backend's files are rendered from: its Secrets, its provider's metadata, and its files in effect."""
