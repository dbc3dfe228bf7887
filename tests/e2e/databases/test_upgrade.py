"""Keystone 29 becomes Keystone 30 on a real MariaDB, while clients log in and validate a token of the old release."""

from __future__ import annotations

import asyncio

import aiohttp
import pytest
from tests.e2e.cloud import KEYSTONE, condition, holds
from tests.e2e.databases import keystone29
from tests.e2e.databases.site import load, on_server
from tests.e2e.federation.watchers import watching
from tests.e2e.one_machine.machine import machine
from tests.real.certificates import Authority
from tests.real.mariadb import mariadb

from moorage.kube import resources
from moorage.kube.errors import ApiError

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def up(tmp_path_factory):
    recipe = keystone29.build(tmp_path_factory.mktemp("keystone29"))
    with machine(tmp_path_factory.mktemp("machine"), "--image", f"{keystone29.REFERENCE}={recipe}") as running:
        yield running


@pytest.fixture
def database(tmp_path):
    with mariadb(tmp_path, Authority()) as served:
        yield served


async def declare(site, tag):
    await site.client.patch(KEYSTONE, site.key("keystone"), {"spec": {"image": {"tag": tag}}})


async def images(site):
    """The image tags of the API pods, including terminating ones."""
    found = await site.client.list(resources.PODS, site.namespace, labels="app.kubernetes.io/component=api")
    return {pod["spec"]["containers"][0]["image"].rpartition(":")[2] for pod in found.items}


async def test_no_request_fails_during_an_upgrade_and_there_is_no_way_back(up, database, opened):
    site = opened
    documents = [item for item in on_server(database, up.directory, 2) if item["kind"] != "KeystoneIdentityBackend"]
    next(item for item in documents if item["kind"] == "Keystone")["spec"]["image"]["tag"] = keystone29.TAG
    await site.apply(documents)
    await site.until(KEYSTONE, "keystone", holds("Ready"))
    token = (await site.administrator_of_a_project()).token

    async def validate():
        try:
            return "" if await site.validates(token) else "rejected"
        except aiohttp.ClientError as error:
            return repr(error)

    async def contract_begins():
        await site.until(resources.JOBS, "keystone-db-contract", bool)
        return await images(site)

    phases = []

    def finished(keystone):
        phases.append(keystone["status"].get("upgradePhase"))
        return holds("Ready")(keystone)

    async with load({"admin": site.administrator_of_a_project}) as logins, watching(validate) as validations:
        await declare(site, "30.0.O")
        await site.until(KEYSTONE, "keystone", lambda obj: "30.0.O" in condition(obj, "DatabaseReady")[2])
        await declare(site, keystone29.TAG)
        await site.until(KEYSTONE, "keystone", holds("Ready"))
        assert await site.revision() == 1

        await declare(site, "30.0.0")
        at_contract, upgraded = await asyncio.gather(contract_begins(), site.until(KEYSTONE, "keystone", finished))
    print(f"{logins.total} logins, {validations.asked} validations")
    logins.assert_flawless()
    assert (validations.bad, validations.asked > 10) == ([], True)
    assert at_contract == {"30.0.0"}
    assert list(dict.fromkeys(filter(None, phases))) == ["Expanding", "RollingUpdate", "Contracting"]
    assert (upgraded["status"]["installedRelease"], await site.revision()) == ("30.0.0", 2)
    assert await site.validates(token)
    with pytest.raises(ApiError, match=r"spec\.image\.tag.*cannot be downgraded"):
        await declare(site, keystone29.TAG)
