"""Fakes of services that are not available as Python or Debian packages."""
