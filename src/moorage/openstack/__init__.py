"""Code shared by the systems that manage or call OpenStack services."""
