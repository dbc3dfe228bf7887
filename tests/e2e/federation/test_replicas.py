"""With several replicas on MariaDB, SAML logins complete, replays fail and rollouts lose no requests."""

import asyncio
from collections.abc import Iterator

import pytest
from tests.e2e.cloud import KEYSTONE, Cloud, holds
from tests.e2e.databases.support import credentials
from tests.e2e.example import QUICK
from tests.e2e.federation.background_requests import admin_login, forged_login, repeating
from tests.e2e.federation.federated_keystone import ACME, CORP, FederatedKeystone
from tests.e2e.federation.machine import FederatedMachine, client, federated_machine, on_server
from tests.real.mariadb import MariaDb, mariadb
from tests.real.process import TICK

from moorage.core.meta import JsonObject
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]
REPLICAS = 2
"""Each attach and detach restarts every replica."""
MAX_REPLICAS = 3
"""The number of replicas during the login tests."""
API = "app.kubernetes.io/component=api"
SAML = "app.kubernetes.io/component=saml"


@pytest.fixture(scope="module")
def machine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FederatedMachine]:
    """Keystone with its replicas, nothing attached yet."""
    with (
        mariadb(tmp_path_factory.mktemp("mariadb")) as database,
        federated_machine(tmp_path_factory.mktemp("replicas")) as running,
    ):
        asyncio.run(_deploy(running, database))
        yield running


async def _deploy(running: FederatedMachine, database: MariaDb) -> None:
    async with client(running) as api:
        await running.serve(
            api, credentials(database.password), keystone=on_server(database, REPLICAS) | {"uwsgi": QUICK["uwsgi"]}
        )
        await api.until(KEYSTONE, "keystone", holds("Ready"))


@pytest.fixture
def env(machine: FederatedMachine) -> FederatedKeystone:
    assert machine.federated_keystone is not None
    return machine.federated_keystone


async def _pods(api: Cloud, labels: str) -> list[JsonObject]:
    items = (await api.client.list(resources.PODS, api.namespace, labels=labels)).items
    return [item for item in items if not item["metadata"].get("deletionTimestamp")]


async def _affinity(api: Cloud) -> str:
    """The Service's session affinity."""
    return str((await api.client.get(resources.SERVICES, api.key("keystone")))["spec"]["sessionAffinity"])


async def _scale(api: Cloud, replicas: int) -> None:
    """Scale the Keystone, and wait until all replicas are ready."""
    await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"deployment": {"replicas": replicas}}})
    await api.until(resources.DEPLOYMENTS, "keystone", lambda obj: obj["status"].get("readyReplicas") == replicas)
    await api.until(KEYSTONE, "keystone", holds("Ready"))


@pytest.mark.case("C19", "S1")
async def test_attach_fails_no_login_and_allows_no_forged_one(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone
) -> None:
    async with repeating(admin_login(env)) as admin_logins, repeating(forged_login(env, ACME, CORP)) as attacker:
        await machine.attach(api, ACME, CORP)
        await api.until(KEYSTONE, "keystone", holds("Ready"))
    assert admin_logins.sent > 20
    assert (admin_logins.failures, attacker.failures) == ([], [])
    assert (len(await _pods(api, API)), len(await _pods(api, SAML))) == (REPLICAS, 1)
    assert await _affinity(api) == "ClientIP"


@pytest.mark.case("C11", "K11", "K22", "B22")
async def test_logins_complete_behind_a_round_robin_gateway(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone
) -> None:
    await _scale(api, MAX_REPLICAS)
    pods = await _pods(api, API)
    assert len(pods) == MAX_REPLICAS
    machine.route_gateway_to([f"http://{pod['status']['podIP']}:5050" for pod in pods])
    for _ in range(2):
        browser = env.new_browser()
        assert (await env.sign_in(browser, CORP)).token
        for _ in range(MAX_REPLICAS):
            assert (await browser.open(env.websso(CORP))).token, "the session holds at every replica"
    token = await env.token_of(CORP)
    assert await env.scoped(token, CORP) == ["member", "reader"]
    browser = env.new_browser()
    assert (await env.sign_in(browser, ACME)).token
    for _ in range(MAX_REPLICAS):
        assert (await browser.open(env.websso(ACME))).token
        assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 201


@pytest.mark.parametrize("name", [ACME, CORP])
async def test_test_login_shows_the_claims(env, name):
    claims = await env.claims_of_test_login(env.new_browser(), name)
    assert claims["groups"] == ["eng", "ops"]


@pytest.mark.case("K22")
async def test_replayed_saml_response_is_refused_at_every_replica(env: FederatedKeystone) -> None:
    browser, thief = env.new_browser(), env.new_browser()
    page = await browser.sign_in(await browser.open(env.websso(CORP)), "carol")
    await thief.open(env.websso(CORP))
    assert (await browser.post_saml_response(page)).token
    for who in (browser, thief):
        for _ in range(MAX_REPLICAS):
            again = await who.post_saml_response(page)
            assert (again.status, again.token) == (400, "")


async def test_losing_the_saml_pod_interrupts_only_saml(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone
) -> None:
    (pod,) = await _pods(api, SAML)
    await api.client.delete(resources.PODS, api.key(pod["metadata"]["name"]))
    assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 201
    assert (await env.admin_login()).status == 201
    await api.gone(resources.PODS, pod["metadata"]["name"])
    async with asyncio.timeout(120):
        while not await _can_log_in(env):  # noqa: ASYNC110  there is no event to wait for
            await asyncio.sleep(TICK)


async def _can_log_in(env: FederatedKeystone) -> bool:
    browser = env.new_browser()
    page = await browser.open(env.websso(CORP))
    if page.form is not None and "username" in page.form.fields:
        page = await browser.post_saml_response(await browser.sign_in(page, "carol"))
    return bool(page.token)


@pytest.mark.case("S1")
async def test_detach_fails_no_login_and_allows_no_forged_one(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone
) -> None:
    """It takes at most one rollout per backend, and one for the sidecar."""
    machine.route_gateway_to([env.keystone.removesuffix("/v3")])
    await _scale(api, REPLICAS)
    before = await api.revision()
    async with repeating(admin_login(env)) as admin_logins, repeating(forged_login(env, ACME, CORP)) as attacker:
        await machine.detach(api, CORP, ACME)
        await api.until(KEYSTONE, "keystone", holds("Ready"))
    assert (admin_logins.failures, attacker.failures) == ([], [])
    assert await api.revision() - before <= 3
    await api.gone(resources.DEPLOYMENTS, "keystone-saml")
    assert not await _pods(api, SAML)
    assert await _affinity(api) == "None"
