"""SPIFFE IDs, SVID verification and trust bundles."""
