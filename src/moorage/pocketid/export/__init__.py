"""Export a Pocket-ID as manifests, and find objects that no resource owns."""
