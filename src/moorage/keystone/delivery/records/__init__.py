"""The records through which a backend's controller and its Keystone's controller inform each other."""
