"""Tests of which files Keystone gets: the declared ones, or the previous ones."""
