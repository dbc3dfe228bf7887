"""The signed CADF audit log."""
