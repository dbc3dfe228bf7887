"""Probes and restarts while the store is unusable."""

import asyncio

import pytest
from tests.delegation.harness import configure, running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone
from tests.real.ports import free_port

from moorage.core.errors import InputError, TransportError
from moorage.delegation import metrics
from moorage.delegation.audit.rollback import ROLLED_BACK_KEY
from moorage.delegation.bootstrap import create_store
from moorage.delegation.context import open_context
from moorage.delegation.errors import Unavailable
from moorage.delegation.maintenance import maintain
from moorage.delegation.master_key import FINGERPRINT_KEY
from moorage.delegation.store.base import Transaction
from moorage.delegation.store.deferred import remember_settings


@pytest.fixture
async def node(tmp_path):
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone()) as service:
        yield service


def unreachable(directory):
    storage = {"backend": "etcd", "endpoints": f"http://127.0.0.1:{free_port()}"}
    (directory / "audit").mkdir(exist_ok=True)
    return configure(directory, STATIC_CLOUD.url, storage=storage)


async def restart(config):
    async with open_context(config, tolerate_outage=True) as ctx:
        with pytest.raises(Unavailable):
            await ctx.rollback.check()


async def test_only_settings_that_have_worked_start_without_the_store(tmp_path):
    config = unreachable(tmp_path)
    remember_settings(config)
    await create_store(config)
    await restart(config)

    for step in (create_store, restart):
        with pytest.raises(TransportError):
            await step(unreachable(tmp_path))


async def test_a_missing_store_is_no_outage(tmp_path):
    config = configure(tmp_path, STATIC_CLOUD.url)
    config.delegation.audit_directory.mkdir()
    remember_settings(config)
    with pytest.raises(InputError):
        await restart(config)


@pytest.mark.parametrize(("key", "node_status"), [(ROLLED_BACK_KEY, 200), (FINGERPRINT_KEY, 503)])
async def test_the_node_probe_fails_only_for_the_nodes_own_faults(node, key, node_status):
    await node.ctx.store.commit(Transaction(writes={key: b"unknown"}))
    assert (await node.request("GET", "/readyz")).status == 503
    assert (await node.request("GET", "/readyz/node")).status == node_status


async def test_the_node_probe_does_not_wait_for_a_hanging_store(node, monkeypatch):
    monkeypatch.setattr(node.ctx.store, "get", lambda *_: asyncio.Event().wait())
    assert (await node.request("GET", "/readyz/node")).status == 200


async def test_an_idle_node_keeps_counting_a_full_store(node, monkeypatch):
    async def refuse(_transaction):
        raise Unavailable("the store", "database space exceeded")

    def failures():
        return metrics.REGISTRY.get_sample_value(
            "moorage_delegation_dependency_failures_total", {"dependency": "store"}
        )

    monkeypatch.setattr(node.ctx.store, "commit", refuse)
    assert (await node.register()).status == 503

    before = failures()
    await maintain(node.ctx)
    assert failures() > before
