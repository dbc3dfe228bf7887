"""A fake Keystone, and the audit of it."""

from functools import partial

import pytest
from tests.fakes.keystone.permissive import serving
from tests.keystone.audit import running


@pytest.fixture
def fake():
    with serving() as keystone:
        yield keystone


@pytest.fixture
def run(fake, tmp_path):
    """The directories of these tests do not exist, so they are not contacted."""
    return partial(running.run, tmp_path, fake.environment, "--directories", "none")


@pytest.fixture
def audit(fake, tmp_path):
    return partial(running.report, tmp_path, fake.environment)
