"""Take over objects that a cloud already has, and hand them back."""
