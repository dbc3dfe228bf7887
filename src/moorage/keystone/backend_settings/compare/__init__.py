"""Compare a backend with its previous settings, with other backends and with advisories."""
