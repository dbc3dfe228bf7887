"""Decide what to wait for, and when a wait has succeeded or cannot succeed."""
