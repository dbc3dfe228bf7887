"""List everyone's access to any Keystone, with its source, and compare two such lists."""
