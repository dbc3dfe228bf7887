"""Interrupt a command before one of its writes."""

from unittest.mock import patch


def fenced(owner, name, fence, counts=lambda *_: True):
    original = getattr(owner, name)

    def call(*arguments, **options):
        if counts(*arguments):
            fence()
        return original(*arguments, **options)

    return patch.object(owner, name, call)
