"""Hold back the edits of a Keystone that would harm its users."""
