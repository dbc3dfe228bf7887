"""Read an identity provider's metadata and CAs, as declared and as served."""
