"""Benchmarks of the delegation service, its filter and its clients."""
