"""Render a service's options and policy, and judge edits of them."""
