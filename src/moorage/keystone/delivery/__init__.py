"""Bring the approved settings of backends to a Keystone, and read the files in effect. Nothing here judges an edit."""
