"""Upgrade Keystone 29 to 30 on a real MariaDB, while clients log in and validate a token of the old release."""

import asyncio

import aiohttp
import pytest
from tests.e2e.cloud import KEYSTONE, condition, holds
from tests.e2e.databases import keystone29
from tests.e2e.databases.support import continuous_logins, on_server
from tests.e2e.federation.background_requests import repeating
from tests.e2e.one_machine.machine import machine
from tests.real.certificates import Authority
from tests.real.mariadb import mariadb

from moorage.kube import resources
from moorage.kube.errors import ApiError

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def moorage_up(tmp_path_factory):
    recipe = keystone29.build(tmp_path_factory.mktemp("keystone29"))
    with machine(tmp_path_factory.mktemp("machine"), "--image", f"{keystone29.REFERENCE}={recipe}") as running:
        yield running


@pytest.fixture
def database(tmp_path):
    with mariadb(tmp_path, Authority()) as served:
        yield served


async def declare(api, tag):
    await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"image": {"tag": tag}}})


async def images(api):
    """The image tags of the API pods, including terminating ones."""
    found = await api.client.list(resources.PODS, api.namespace, labels="app.kubernetes.io/component=api")
    return {pod["spec"]["containers"][0]["image"].rpartition(":")[2] for pod in found.items}


async def test_upgrade_fails_no_request_and_a_downgrade_is_refused(moorage_up, database, api):
    documents = [
        item for item in on_server(database, moorage_up.directory, 2) if item["kind"] != "KeystoneIdentityBackend"
    ]
    next(item for item in documents if item["kind"] == "Keystone")["spec"]["image"]["tag"] = keystone29.TAG
    await api.apply(documents)
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    token = (await api.project_admin_login()).token

    async def validate():
        try:
            return "" if await api.validates(token) else "rejected"
        except aiohttp.ClientError as error:
            return repr(error)

    async def contract_begins():
        await api.until(resources.JOBS, "keystone-db-contract", bool)
        return await images(api)

    phases = []

    def finished(keystone):
        phases.append(keystone["status"].get("upgradePhase"))
        return holds("Ready")(keystone)

    async with continuous_logins({"admin": api.project_admin_login}) as logins, repeating(validate) as validations:
        await declare(api, "30.0.O")
        await api.until(KEYSTONE, "keystone", lambda obj: "30.0.O" in condition(obj, "DatabaseReady")[2])
        await declare(api, keystone29.TAG)
        await api.until(KEYSTONE, "keystone", holds("Ready"))
        assert await api.revision() == 1

        await declare(api, "30.0.0-trixie")
        at_contract, upgraded = await asyncio.gather(contract_begins(), api.until(KEYSTONE, "keystone", finished))
    print(f"{logins.total} logins, {validations.sent} validations")
    logins.assert_no_failures()
    assert (validations.failures, validations.sent > 10) == ([], True)
    assert at_contract == {"30.0.0-trixie"}
    assert list(dict.fromkeys(filter(None, phases))) == ["Expanding", "RollingUpdate", "Contracting"]
    assert (upgraded["status"]["installedRelease"], await api.revision()) == ("30.0.0-trixie", 2)
    assert await api.validates(token)
    with pytest.raises(ApiError, match=r"spec\.image\.tag.*cannot be downgraded"):
        await declare(api, keystone29.TAG)
