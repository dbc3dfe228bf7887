"""Connect to the database, the broker and Keystone, and test changes of them."""
