"""Edits of a backend, judged by the logins of its users."""
