"""Subjects for the Keystone kinds."""

SUBJECTS = ()
