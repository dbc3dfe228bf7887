"""Every kind loses its records while an edit is held or a removal is under way. Nobody gains or loses access."""
