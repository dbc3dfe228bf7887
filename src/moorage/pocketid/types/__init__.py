"""Models of the Pocket-ID resources."""
