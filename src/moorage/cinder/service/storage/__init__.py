"""What a Cinder knows about its volume backends and backup target, and how its pods reach their storage."""
