"""Gives each test a network namespace of its own."""

from contextlib import ExitStack

import pytest
from tests.real import keystone
from tests.real.network import loopback_only


@pytest.fixture
def stack():
    """Enter the namespace, and yield a stack for what runs inside it."""
    keystone.image()  # building it needs the machine's network

    with loopback_only(), ExitStack() as stack:
        yield stack
