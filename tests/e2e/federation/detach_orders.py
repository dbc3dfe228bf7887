"""Detach LDAP, OIDC and SAML backends from a two-replica Keystone in a given order."""

import asyncio
import contextlib
import itertools
from collections.abc import Iterator, Sequence
from pathlib import Path

from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, Cloud, holds
from tests.e2e.databases.support import credentials
from tests.e2e.federation.background_requests import admin_login, forged_login, repeating
from tests.e2e.federation.federated_keystone import ACME, CORP, FederatedKeystone
from tests.e2e.federation.machine import FederatedMachine, client, federated_machine, on_server
from tests.real.mariadb import mariadb

from moorage.kube import resources

LDAP = example.BACKEND
REPLICAS = 2
ORDERS = list(itertools.permutations((LDAP, ACME, CORP)))


@contextlib.contextmanager
def two_replicas(folder: Path) -> Iterator[FederatedMachine]:
    """Keystone with two replicas, nothing attached."""
    places = [folder / "mariadb", folder / "machine"]
    for place in places:
        place.mkdir()
    with mariadb(places[0]) as database, federated_machine(places[1]) as running:

        async def serve() -> None:
            async with client(running) as api:
                await running.serve(
                    api,
                    credentials(database.password),
                    keystone=on_server(database, REPLICAS) | {"uwsgi": example.QUICK["uwsgi"]},
                )

        asyncio.run(serve())
        yield running


def keystone_of(machine: FederatedMachine) -> FederatedKeystone:
    assert machine.federated_keystone is not None
    return machine.federated_keystone


async def attach_all(machine: FederatedMachine, api: Cloud) -> None:
    directory = example.manifests(machine.up.directory)
    await api.apply([item for item in directory if item["metadata"]["name"] in ("planetexpress-bind", LDAP)])
    await machine.attach(api, ACME, CORP)
    await api.ready(LDAP)
    await api.until(KEYSTONE, "keystone", holds("Ready"))


async def _can_log_in(api: Cloud, env: FederatedKeystone, name: str) -> bool:
    """Whether a user of this backend can log in."""
    if name == LDAP:
        return (await api.login("fry", "fry")).status == 201
    return bool(await env.token_of(name))


async def detach_in_order(machine: FederatedMachine, api: Cloud, order: Sequence[str]) -> None:
    """Detach each backend, checking that legitimate logins keep working and forged ones fail."""
    env = keystone_of(machine)
    async with repeating(admin_login(env)) as admin_logins, repeating(forged_login(env, ACME, CORP)) as attacker:
        await attach_all(machine, api)
        for number, name in enumerate(order, start=1):
            await machine.detach(api, name)
            # SAML logins pause while the SAML pod is replaced (ADR 0012), and an LDAP detach does not wait for it.
            await api.until(KEYSTONE, "keystone", holds("Ready"))
            for other in order[number:]:
                assert await _can_log_in(api, env, other), (name, other)
    assert (admin_logins.failures, attacker.failures) == ([], [])
    assert admin_logins.sent > 20
    live = await api.client.get(resources.DEPLOYMENTS, api.key("keystone"))
    assert [item["name"] for item in live["spec"]["template"]["spec"]["containers"]] == ["keystone"]
    assert not [name for name in await api.mounted() if name == "domains" or "federation" in name]
