"""Real servers for tests. Each uses free loopback ports and a private directory, and is stopped by PID."""
