"""Compile and evaluate CEL validation rules as Kubernetes does."""
