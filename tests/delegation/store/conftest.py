"""Stores on both backends. The tests share one etcd and use a prefix each."""

import base64
import os
import uuid

import pytest
from tests.real.etcd import etcd

from moorage.delegation.config import StorageOptions
from moorage.delegation.store.base import closing_store
from moorage.delegation.store.opening import open_store


@pytest.fixture(scope="session")
def etcd_url(tmp_path_factory):
    with etcd(tmp_path_factory.mktemp("etcd")) as server:
        yield server.url


@pytest.fixture
def new_options(tmp_path):
    """Return options for an unused store: etcd if endpoints are given, otherwise SQLite."""
    key = tmp_path / "store-master.key"
    key.write_bytes(base64.b64encode(os.urandom(32)))
    key.chmod(0o600)

    def build(*endpoints, **overrides):
        name = uuid.uuid4().hex
        defaults = {"master_key_file": key, "path": tmp_path / f"{name} ?#.db", "prefix": f"/{name}/", "timeout": 20}
        return StorageOptions(backend="etcd" if endpoints else "sqlite", endpoints=endpoints, **defaults | overrides)

    return build


@pytest.fixture(params=["sqlite", pytest.param("etcd", marks=pytest.mark.conformance)])
def options(request, new_options):
    return new_options(request.getfixturevalue("etcd_url")) if request.param == "etcd" else new_options()


@pytest.fixture
async def store(options):
    async with closing_store(await open_store(options, create=True)) as opened:
        yield opened
