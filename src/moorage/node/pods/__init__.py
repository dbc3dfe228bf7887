"""Run pods: a worker per pod, and a supervisor process and sandbox per container."""
