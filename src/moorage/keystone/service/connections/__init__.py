"""Connect a Keystone to its database and cache, and test changes of them."""
