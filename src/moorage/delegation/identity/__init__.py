"""Users, roles and tokens as Keystone reports them."""
