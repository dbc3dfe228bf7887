"""Service delegation: SPIFFE-bound grants and on-behalf-of tokens beside an unmodified Keystone."""
