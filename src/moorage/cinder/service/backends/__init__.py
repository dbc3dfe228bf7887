"""What a Cinder knows about its volume backends, and how its pods reach their storage."""
