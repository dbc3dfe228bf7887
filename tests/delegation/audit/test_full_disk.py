"""A node that is running out of space stops issuing tokens, reports it, and reserves space for revocations."""

import errno
import os
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.delegation.backups import ALICE, node
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone
from tests.real.etcd import etcd

from moorage.delegation import server
from moorage.delegation.api import health
from moorage.delegation.errors import Unavailable

MODES = ["durable", "best_effort"]


@pytest.fixture
def volumes(monkeypatch):
    """Maps the name of a directory to the fields in which its volume differs from an empty one of 1,000 blocks."""
    volumes, empty = {}, {"f_frsize": 4096, "f_blocks": 1000, "f_bavail": 1000, "f_files": 9, "f_favail": 9}
    monkeypatch.setattr(os, "statvfs", lambda path: SimpleNamespace(**empty | volumes.get(Path(path).name, {})))
    return volumes


async def statuses(service, grant):
    return (await service.redeem(grant)).status, (await service.request("GET", "/readyz")).status


async def assert_check_fails(service, dependency):
    with pytest.raises(Unavailable, match=dependency):
        await server.check(service.ctx.config, pytest.fail)


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize(("directory", "dependency"), [("audit", "audit log"), ("service", "store")])
async def test_the_last_space_is_kept_for_revocations(tmp_path, volumes, mode, directory, dependency):
    async with node(tmp_path, audit_mode=mode) as service:
        await service.register()
        grant, revoked = await service.grant(ALICE), await service.grant(ALICE)
        volumes[directory] = {"f_bavail": 49}
        assert await statuses(service, grant) == (503, 503)
        assert (await service.exchange(ALICE.token)).status == (await service.create_grant(ALICE)).status == 503
        await assert_check_fails(service, dependency)
        exposed = (await health.metrics(service.ctx, None)).body.decode()
        assert f'moorage_delegation_disk_free_bytes{{volume="{dependency}"}} {49 * 4096}' in exposed
        assert (await service.delete(revoked, token=ALICE.token)).status == 204
        volumes[directory] = {"f_bavail": 50}
        assert await statuses(service, grant) == (200, 200)


async def test_refusals_do_not_use_the_reserve(tmp_path, volumes):
    async with node(tmp_path) as service:
        await service.register()
        grant, before = await service.grant(ALICE), await service.events()
        volumes["audit"] = {"f_favail": 0}
        assert await statuses(service, grant) == (503, 503)
        assert (await service.delete(grant, token="bob")).status == 404
        assert await service.events() == before


@pytest.mark.parametrize("mode", MODES)
async def test_an_exceeded_quota_stops_tokens(tmp_path, monkeypatch, mode):
    def exceed(_descriptor):
        raise OSError(errno.EDQUOT, "Disk quota exceeded")

    async with node(tmp_path, audit_mode=mode) as service:
        await service.register()
        grant = await service.grant(ALICE)
        with monkeypatch.context() as patch:
            patch.setattr(os, "fdatasync", exceed)
            assert (await service.delete(grant, token=ALICE.token)).status == 503
            assert await statuses(service, grant) == (503, 503)
            await assert_check_fails(service, "audit log")
        assert (await service.request("GET", "/readyz")).status == 200
        assert await statuses(service, grant) == (200, 200)


async def test_a_missing_audit_directory_fails_readiness(tmp_path):
    async with node(tmp_path) as service:
        (tmp_path / "audit").rename(tmp_path / "away")
        assert (await service.register()).status == (await service.request("GET", "/readyz")).status == 503
        (tmp_path / "away").rename(tmp_path / "audit")
        assert (await service.request("GET", "/readyz")).status == 200


async def test_a_store_that_refuses_writes_stops_tokens(tmp_path):
    async with node(tmp_path) as service:
        await service.register()
        grant, store = await service.grant(ALICE), service.ctx.store
        before = await store.scan("", limit=100)
        store._writer.execute("PRAGMA query_only = ON")
        assert (await service.delete(grant, token=ALICE.token)).status == 503
        assert await statuses(service, grant) == (503, 503)
        store._writer.execute("PRAGMA query_only = OFF")
        assert (await service.request("GET", "/readyz")).status == 200
        assert await store.scan("", limit=100) == before
        assert await statuses(service, grant) == (200, 200)


@pytest.mark.conformance
async def test_etcds_space_alarm_stops_tokens(tmp_path):
    async def alarm(action):
        async with service.session.post(f"{member.url}/v3/maintenance/status", json={}) as response:
            body = {"action": action, "alarm": "NOSPACE", "memberID": (await response.json())["header"]["member_id"]}
        async with service.session.post(f"{member.url}/v3/maintenance/alarm", json=body) as response:
            assert response.status == 200

    (tmp_path / "etcd").mkdir()
    with etcd(tmp_path / "etcd") as member:
        storage = {"backend": "etcd", "endpoints": member.url}
        async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), storage=storage) as service:
            await service.register()
            grant = await service.grant(ALICE)
            await alarm("ACTIVATE")
            await assert_check_fails(service, "store")
            assert (await service.update(enabled=False)).status == 503
            assert await statuses(service, grant) == (503, 503)
            await alarm("DEACTIVATE")
            assert await statuses(service, grant) == (200, 200)
