"""Keep the Keystone controller's tests from probing the fictional directories in their manifests."""

import pytest

from moorage.keystone.backend import directory
from moorage.keystone.backend.seen import Directory


@pytest.fixture(autouse=True)
def unreachable_directories(monkeypatch: pytest.MonkeyPatch) -> None:
    async def refused(_target: directory.Target) -> Directory:
        return Directory("False", "AddressUnreachable", "Connection refused")

    monkeypatch.setattr(directory, "refused", refused)
