"""Combine the files of all backends of one Keystone or ExternalKeystone, and exclude those that conflict."""
