"""Run and report benchmarks: options, load generators, servers and comparisons."""
