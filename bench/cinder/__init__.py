"""Benchmarks of volume backends, and of Cinder's audit."""
