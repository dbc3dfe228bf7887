"""The steps that every backend goes through: find its Keystone, create its domain, await its files, report, delete."""
