"""Benchmarks of the operator with the controllers of several systems."""
