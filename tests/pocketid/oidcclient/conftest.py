"""Harness fixtures for the client controller's tests."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from .harness import Harness, harness
from .login_checks import check_logins
from .tenants import TENANT, create_namespaces


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as created:
        yield created
        await check_logins(created)


@pytest.fixture
async def tenant_env(tmp_path: Path) -> AsyncIterator[Harness]:
    """A harness with a tenant namespace. It skips the login checks, because some of its clients are unmanaged."""
    async with harness(tmp_path) as created:
        await create_namespaces(created, TENANT.namespace)
        yield created
