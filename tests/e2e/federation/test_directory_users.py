"""The recipe in docs/guides/ldap-maintenance.md that gives a person one user for a password and single sign-on."""

import asyncio
import re
from collections.abc import Iterator
from pathlib import Path

import ldap3
import pytest
import yaml
from tests.e2e import example
from tests.e2e.cloud import BACKEND, Cloud, holds
from tests.e2e.federation.federated_keystone import ACME, FederatedKeystone
from tests.e2e.federation.machine import FederatedMachine, client, federated_machine
from tests.fakes.idp import User

from moorage.core.meta import JsonObject

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]

GUIDE = Path(__file__).parents[3] / "docs/guides/ldap-maintenance.md"
LDAP = example.BACKEND
DISABLED_FLAG = {
    "user_enabled_attribute": "employeeType",
    "user_enabled_invert": "true",
    "user_enabled_default": "false",
}


def recipe(heading: str) -> JsonObject:
    """The fields of the spec that the guide shows under a heading."""
    match = re.search(rf"## {heading}\n.*?```yaml\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    assert match is not None
    return dict(yaml.safe_load(match[1].replace("corp", LDAP)))


@pytest.fixture(scope="module")
def machine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FederatedMachine]:
    with federated_machine(tmp_path_factory.mktemp("directory-users")) as running:
        running.idp.realm(ACME).users += (User("fry"), User("leela"))
        asyncio.run(_deploy(running))
        yield running


async def _deploy(running: FederatedMachine) -> None:
    directory = [item for item in example.manifests(running.up.directory) if item["metadata"]["name"].startswith(LDAP)]
    example.of_kind(directory, BACKEND.kind)["spec"] |= recipe("Assign roles outside the domain's projects")
    example.of_kind(directory, BACKEND.kind)["spec"]["extraOptions"] = DISABLED_FLAG

    provider = running.documents(ACME)
    del provider[-1]["spec"]["groups"]
    provider[-1]["spec"] |= recipe("Add single sign-on for the same users")

    async with client(running) as api:
        await running.serve(api, *directory, *provider, keystone={"uwsgi": example.QUICK["uwsgi"]})
        for name in (ACME, LDAP):
            await api.until(BACKEND, name, holds("Ready"))


@pytest.fixture
def env(machine: FederatedMachine) -> FederatedKeystone:
    assert machine.federated_keystone is not None
    return machine.federated_keystone


async def test_both_logins_give_the_same_user_and_roles(api: Cloud, env: FederatedKeystone) -> None:
    password = await api.login("fry", "fry")
    bearer = await env.bearer(env.idp.token(ACME, "fry", "cli"))
    tokens = (password.token, bearer.token, await env.token_of(ACME, "fry"))

    for token in tokens:
        assert (await env.token_details(token))["user"]["id"] == password.body["user"]["id"]
        assert await env.scoped(token, LDAP) == ["member", "reader"]

    await api.client.patch(BACKEND, api.key(LDAP), {"spec": {"groups": None}})
    await api.ready(LDAP)
    for token in tokens:
        assert await env.scoped(token, LDAP) == []


async def test_person_who_is_not_in_the_directory_cannot_sign_on(env: FederatedKeystone) -> None:
    assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 401


async def test_account_that_is_disabled_in_the_directory_has_neither_login(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone
) -> None:
    """No other test uses this account, so Keystone has not cached it."""
    with machine.up.directory.connection() as connection:
        change = {"employeeType": [(ldap3.MODIFY_REPLACE, ["TRUE"])]}
        connection.modify("uid=leela,ou=people,dc=planetexpress,dc=com", change)

    assert (await api.login("leela", "leela")).status == 401
    assert (await env.bearer(env.idp.token(ACME, "leela", "cli"))).status == 401
