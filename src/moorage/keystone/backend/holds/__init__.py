"""Holds that follow from the spec alone."""
