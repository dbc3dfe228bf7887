"""Derive the repair of each finding from the facts. A repair has complete commands only if those prove it safe."""
