"""LDAP, OIDC and SAML backends leave a Keystone with two real replicas, while the administrator keeps logging in.

tests/keystone/service/test_detach_orders.py covers every order with simulated pods. Real rollouts are slow, so one order
runs in `make acceptance` and the others in `make soak`.
"""

from collections.abc import Iterator

import pytest
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, holds
from tests.e2e.federation.background_requests import admin_login, forged_login, repeating
from tests.e2e.federation.detach_orders import ORDERS, attach_all, detach_in_order, keystone_of, two_replicas
from tests.e2e.federation.federated_keystone import ACME, CORP
from tests.e2e.federation.machine import FederatedMachine

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import JsonObject
from moorage.kube import resources
from moorage.runtime.projection import rolled_out

pytestmark = [pytest.mark.e2e, pytest.mark.conformance, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def machine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FederatedMachine]:
    """Two replicas, nothing attached."""
    with two_replicas(tmp_path_factory.mktemp("orders")) as running:
        yield running


def _has_no_sidecar(live: JsonObject) -> bool:
    """Whether every pod is Keystone's without a sidecar."""
    containers = [item["name"] for item in live["spec"]["template"]["spec"]["containers"]]
    return containers == ["keystone"] and rolled_out(live)


@pytest.mark.case("S1")
@pytest.mark.acceptance
async def test_removing_the_proxy_image_allows_no_forged_login_and_is_reversible(
    machine: FederatedMachine, api: Cloud
) -> None:
    env = keystone_of(machine)
    image = (await api.client.get(KEYSTONE, api.key("keystone")))["spec"]["federation"]["proxyImage"]
    async with repeating(admin_login(env)) as admin_logins, repeating(forged_login(env, ACME, CORP)) as attacker:
        await attach_all(machine, api)
        await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"federation": {"proxyImage": None}}})
        revision = held_change_of(await api.until(KEYSTONE, "keystone", held_change_of)).revision
        await api.client.patch(KEYSTONE, api.key("keystone"), {"metadata": {"annotations": {FORCE_ROLLOUT: revision}}})
        await api.until(resources.DEPLOYMENTS, "keystone", _has_no_sidecar)
        for name in (ACME, CORP):
            found = await api.until(BACKEND, name, holds("Ready", "False"))
            assert "proxyImage" in str(found["status"]["conditions"]), found["status"]
        assert (await api.login("fry", "fry")).status == 201
        await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"federation": {"proxyImage": image}}})
        for name in (ACME, CORP):
            await api.until(BACKEND, name, holds("Ready"))
            assert await env.token_of(name)
        await api.until(KEYSTONE, "keystone", holds("Ready"))
    assert (admin_logins.failures, attacker.failures) == ([], [])


@pytest.mark.case("S1")
@pytest.mark.parametrize(
    "order",
    [
        pytest.param(ORDERS[0], marks=pytest.mark.acceptance),
        *(pytest.param(order, marks=pytest.mark.soak) for order in ORDERS[1:]),
    ],
    ids="-".join,
)
async def test_detaching_fails_no_login(machine: FederatedMachine, api: Cloud, order: tuple[str, ...]) -> None:
    await detach_in_order(machine, api, order)
