"""Mutation testing: put one small fault at a time into a module, and check that its nearest tests fail."""
