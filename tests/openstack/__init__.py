"""Tests of the code that all OpenStack services share."""
