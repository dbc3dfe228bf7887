"""On one machine, the sidecar is added with the first federated backend and removed with the last.

The providers' endpoints are declared but not served, because these tests need no federated login.
"""

from collections.abc import AsyncIterator

import pytest
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, holds
from tests.e2e.databases.support import continuous_logins
from tests.e2e.offline_providers import AUTH, backend, containers, documents, get_status, wait_until_projected
from tests.e2e.one_machine.machine import Machine

from moorage.keystone.delivery.apache.proxy import HEALTH_CHECK_PATH
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

NAMES = ("acme", "beta")


@pytest.fixture
async def keystone(moorage_up: Machine, api: Cloud) -> AsyncIterator[Cloud]:
    """A Keystone without backends. Any that remain are deleted after the test."""
    await api.apply([doc for doc in documents() if doc["kind"] != "KeystoneIdentityBackend"])
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    yield api
    for name in NAMES:
        if await api.exists(BACKEND, name):
            await api.client.delete(BACKEND, api.key(name))
            await api.gone(BACKEND, name)


@pytest.mark.case("C19")
@pytest.mark.acceptance
async def test_attach_and_detach_fail_no_admin_login(keystone: Cloud) -> None:
    jobs = await keystone.jobs()
    administrator = keystone.project_admin_login
    async with continuous_logins({"one": administrator, "two": administrator}) as logins:
        await keystone.apply([backend("acme")])
        await wait_until_projected(keystone, "acme")
        assert await containers(keystone) == ["keystone", "federation-proxy"]
        assert await get_status(keystone, "") == 200
        assert await get_status(keystone, AUTH.format("acme"), Accept="application/json") == 401
        assert await get_status(keystone, AUTH.format("nobody"), Accept="application/json") == 403
        assert await get_status(keystone, HEALTH_CHECK_PATH.removeprefix("/v3")) == 404
        assert await get_status(keystone, AUTH.format("beta"), Accept="application/json") == 403
        await keystone.apply([backend("beta")])
        await wait_until_projected(keystone, "beta")
        assert await get_status(keystone, AUTH.format("beta"), Accept="application/json") == 401
        await keystone.client.delete(BACKEND, keystone.key("acme"))
        await keystone.gone(BACKEND, "acme")
        assert await get_status(keystone, AUTH.format("acme"), Accept="application/json") == 403
        await keystone.client.delete(BACKEND, keystone.key("beta"))
        await keystone.gone(BACKEND, "beta")
        await keystone.until(
            KEYSTONE, "keystone", holds("IdentityBackendsReady", "True", "IdentityBackendsNotRequired")
        )
        assert await containers(keystone) == ["keystone"]
        before = logins.total
        await logins.reaches(1)
        assert logins.total >= before
    logins.assert_no_failures()
    assert await keystone.jobs() == jobs
    secrets = await keystone.client.list(resources.SECRETS, keystone.namespace)
    assert not [item["metadata"]["name"] for item in secrets.items if "-federation-" in item["metadata"]["name"]]
