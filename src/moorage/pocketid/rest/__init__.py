"""The Pocket-ID REST client."""
