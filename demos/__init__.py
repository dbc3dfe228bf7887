"""The demos that need a checkout, because they start the tests' servers. `make demo DEMO=NAME` runs one."""
