"""Examine an installation of Moorage without changing it."""
