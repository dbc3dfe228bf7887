"""Tests of both storage backends."""
