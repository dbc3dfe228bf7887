"""Strategic merge patch and the type information that it needs."""
