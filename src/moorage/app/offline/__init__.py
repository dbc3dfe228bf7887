"""Check and render manifests without a cluster, and write the resulting files."""
