"""Image changes: test the new image, replace the services in order, and allow the way back."""
