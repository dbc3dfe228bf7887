"""Read and check manifest files, without a cluster."""
