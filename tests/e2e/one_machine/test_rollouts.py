"""Adding and removing the sidecar loses no connection, although the Service's endpoints lag behind the pods."""

import asyncio
import contextlib
import itertools

import pytest
from tests.e2e.cloud import BACKEND, KEYSTONE, holds
from tests.e2e.databases.support import continuous_logins
from tests.e2e.federation.background_requests import repeating
from tests.e2e.offline_providers import backend, containers, documents, saml, wait_until_projected
from tests.e2e.one_machine.single_requests import failure, writer

from moorage.app.wait.watch import until
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]
LAG = 2.0
"""Seconds by which a kube-proxy is behind. The embedded node has no such delay."""


@contextlib.asynccontextmanager
async def lagging_endpoints(api):
    """Yield a list of the Service's pod URLs as they were `LAG` seconds ago."""
    urls, known = [], asyncio.Event()

    def publish(current):
        urls[:] = current
        known.set()

    async def follow():
        async for endpoints in until(api.client, resources.ENDPOINTS, api.key("keystone")):
            current = [
                f"http://{address['ip']}:{subset['ports'][0]['port']}/v3"
                for subset in endpoints.get("subsets") or ()
                for address in subset.get("addresses") or ()
            ]
            asyncio.get_running_loop().call_later(LAG, publish, current)

    task = asyncio.create_task(follow())
    try:
        await known.wait()
        yield urls
    finally:
        task.cancel()


@pytest.fixture
async def keystone(api):
    """A Keystone with two workers on the embedded database."""
    found = [item for item in documents() if item["kind"] != "KeystoneIdentityBackend"]
    next(item for item in found if item["kind"] == "Keystone")["spec"]["uwsgi"] = {"processes": 2}
    await api.apply(found)
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    return api


@pytest.mark.acceptance
async def test_adding_and_removing_the_sidecar_loses_no_connection(moorage_up, keystone):
    api, turn = keystone, itertools.count()
    async with (
        lagging_endpoints(api) as urls,
        repeating(lambda: failure("GET", urls[next(turn) % len(urls)]), pace=0.05) as reads,
        repeating(await writer(api)) as writes,
        continuous_logins({"admin": api.project_admin_login}) as logins,
    ):
        await api.apply([backend("acme"), saml("corp")])
        for name in ("acme", "corp"):
            await wait_until_projected(api, name)
        assert await containers(api) == ["keystone", "federation-proxy"]
        for name in ("acme", "corp"):
            await api.client.delete(BACKEND, api.key(name))
        for name in ("acme", "corp"):
            await api.gone(BACKEND, name)
        await api.until(KEYSTONE, "keystone", holds("IdentityBackendsReady", "True", "IdentityBackendsNotRequired"))
        await api.rolled()
    print(f"{logins.total} logins, {reads.sent} reads, {writes.sent} writes")
    assert await containers(api) == ["keystone"]
    logins.assert_no_failures()
    assert (reads.failures, writes.failures) == ([], [])
    assert min(reads.sent, writes.sent) > 10
    assert [line for line in moorage_up.logs[-1].read_text().splitlines() if "the connection broke" in line] == []
