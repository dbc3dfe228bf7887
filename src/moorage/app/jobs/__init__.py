"""Run a command once in a Job that has a service's configuration."""
