"""Runs each test beside the Keystone of each supported release, oldest first."""

import pytest
from tests.delegation.releases.hosts import RELEASES
from tests.real.delegation.cloud import running_cloud


@pytest.fixture(scope="session", params=RELEASES, ids=str)
def release(request):
    return request.param


@pytest.fixture(scope="session")
def cloud(release, tmp_path_factory):
    with running_cloud(tmp_path_factory.mktemp("keystone"), packages=release.keystone_packages()) as running:
        yield running
