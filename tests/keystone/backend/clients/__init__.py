"""Tests of the requests to directories and identity providers."""
