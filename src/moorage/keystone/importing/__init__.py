"""Convert the configuration of an existing Keystone into backend manifests."""
