"""Tests of the Keystone controllers, with a stub Keystone where a real one is too slow."""
