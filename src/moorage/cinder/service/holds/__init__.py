"""Hold back the edits of a Cinder that would harm its users."""
