"""The ordered checks that hold back an edit of a Cinder or of its backup target."""
