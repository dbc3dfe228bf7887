"""Real clouds with the delegation service, which tests, demos and benchmarks share."""
