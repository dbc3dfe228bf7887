"""Run the commands of the pages on using Pocket-ID with Keystone, then sign a user in through a fake Pocket-ID.

The operator reaches the fake over plain HTTP, as inside a cluster. Users and the sidecar use its HTTPS address, which
is the issuer.
"""

import asyncio
import json
import ssl
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml
from tests.docs.commands import POCKETID_KEYSTONE, commands
from tests.docs.reader import Reader, copy
from tests.e2e.cloud import BACKEND, Cloud, holds
from tests.e2e.example import QUICK
from tests.e2e.federation import manifests
from tests.e2e.federation.federated_keystone import DASHBOARD
from tests.e2e.federation.machine import FederatedMachine, client, federated_machine
from tests.fakes.pocketid import API_KEY, Fake, running
from tests.fakes.pocketid.model import Group, User, new_id
from tests.fakes.pocketid.probes import log_in

from moorage.core.meta import JsonObject
from moorage.kube import resources

pytestmark = [pytest.mark.acceptance, pytest.mark.e2e, pytest.mark.timeout(900)]

EXAMPLE = "examples/pocketid-keystone"
NAME = "people"
HOST = "127.0.0.13"
WRITTEN, GATEWAY = "https://id.example.org", "https://127.0.0.40:5443"
"""Addresses in the example."""


@dataclass
class Servers:
    """A Keystone behind its gateway, and a Pocket-ID with an internal and a public address."""

    machine: FederatedMachine
    fake: Fake
    inside: str
    issuer: str


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    fake, folder = Fake(), tmp_path_factory.mktemp("pocketid-keystone")
    with federated_machine(folder) as machine:
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        tls.load_cert_chain(*machine.authority.issue(folder, "pocketid", (HOST,)))
        with running(fake, 0, HOST, tls) as issuer, running(fake) as inside:
            asyncio.run(_deploy_keystone(machine))
            yield Servers(machine, fake, inside, issuer)


async def _deploy_keystone(machine: FederatedMachine) -> None:
    async with client(machine) as on:
        await machine.serve(on, keystone=QUICK)


@pytest.fixture(scope="module")
def reader(servers: Servers, tmp_path_factory: pytest.TempPathFactory) -> Reader:
    """A checkout whose example has this run's addresses."""
    checkout = copy(tmp_path_factory.mktemp("pocketid-keystone-checkout"))
    for file in (checkout / EXAMPLE).iterdir():
        text = file.read_text().replace(WRITTEN, servers.issuer).replace(GATEWAY, servers.machine.base)
        file.write_text(text.replace("change-me-to-an-api-key-of-your-server", API_KEY))
    _merge_into_spec(checkout / EXAMPLE / "20-keystone.yaml", federation={"trustedDashboards": [DASHBOARD]}, **QUICK)
    _merge_into_spec(checkout / EXAMPLE / "30-instance.yaml", appUrl=servers.issuer, external={"url": servers.inside})
    endpoints = {ours: _address(servers, theirs) for ours, theirs in manifests.ENDPOINTS.items()}
    trusted = {"caBundleSecretRef": {"name": "people-ca"}, "endpoints": endpoints}
    _merge_into_spec(checkout / EXAMPLE / "50-backend.yaml", oidc=trusted)
    meta = {"name": "people-ca", "namespace": "openstack"}
    bundle = {"ca.crt": servers.machine.authority.pem.decode()}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "stringData": bundle}
    (checkout / EXAMPLE / "15-authority.yaml").write_text(yaml.safe_dump(secret))
    return Reader(servers.machine.up, checkout, places={WRITTEN: servers.issuer}, examples=[EXAMPLE])


def _address(servers: Servers, name: str) -> str:
    """Return an endpoint from the discovery document.

    The backend declares them, because the operator may not fetch it.
    """
    paths = {
        "authorization_endpoint": "/authorize",
        "token_endpoint": "/api/oidc/token",
        "jwks_uri": "/.well-known/jwks.json",
        "userinfo_endpoint": "/api/oidc/userinfo",
        "end_session_endpoint": "/api/oidc/end-session",
        "introspection_endpoint": "/api/oidc/introspect",
    }
    return f"{servers.issuer}{paths[name]}"


def _merge_into_spec(file: Path, **spec: Any) -> None:
    (document,) = yaml.safe_load_all(file.read_text())
    for name, value in spec.items():
        document["spec"][name] = {**document["spec"].get(name, {}), **value} if isinstance(value, dict) else value
    file.write_text(yaml.safe_dump(document))


@pytest.mark.parametrize("page", POCKETID_KEYSTONE)
async def test_page_commands_succeed(page: str, reader: Reader) -> None:
    for command in commands(page):
        await reader.run(command)


async def test_pocket_id_user_logs_in_to_keystone(servers: Servers, reader: Reader) -> None:
    """Groups decide the roles, and rotating the client secret changes nothing."""
    for command in commands(POCKETID_KEYSTONE[1])[2:]:
        await reader.run(command)
    ann, bob = _create_user(servers.fake, "ann", "staff"), _create_user(servers.fake, "bob")
    async with client(servers.machine) as on:
        assert await _roles(servers, ann) == ("ann", NAME, ["member", "reader"])
        assert await _roles(servers, bob) == ("", "", [])
        await _rotate_secret(servers, on)
        assert await _roles(servers, ann) == ("ann", NAME, ["member", "reader"])


def _create_user(fake: Fake, name: str, *groups: str) -> str:
    """Create a user as if registered with a passkey, and return the ID."""
    settings = {
        "username": name,
        "email": f"{name}@example.org",
        "firstName": name,
        "lastName": "",
        "displayName": name,
    }
    user = User(new_id(), {**settings, "isAdmin": False, "disabled": False, "locale": None, "emailVerified": True})
    fake.store.users[user.id] = user
    for group in groups:
        created = Group(group, group, fake.clock.now(), users={user.id})
        fake.store.groups[created.id] = created
    return user.id


async def _roles(servers: Servers, user: str) -> tuple[str, str, list[str]]:
    """Return the user's Keystone name, domain and domain roles after a browser login, all empty without a token."""
    federated = servers.machine.federated_keystone
    assert federated is not None
    visitor = federated.new_browser()
    async with aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http:
        browser = await log_in(http, servers.inside, API_KEY, user)
    visitor.jar.kept[HOST, "__Host-access_token"] = (browser.session, "/", True)
    page = await visitor.open(f"{servers.machine.base}{_websso()}")
    found = (await _scoped(servers, page.token)).get("token") if page.token else None
    if found is None:
        return "", "", []
    return found["user"]["name"], found["user"]["domain"]["name"], sorted(role["name"] for role in found["roles"])


def _websso() -> str:
    return f"/v3/auth/OS-FEDERATION/identity_providers/{NAME}/protocols/openid/websso?origin={DASHBOARD}"


async def _scoped(servers: Servers, token: str) -> JsonObject:
    """Return Keystone's description of the domain-scoped token."""
    identity = {"methods": ["token"], "token": {"id": token}}
    auth = {"auth": {"identity": identity, "scope": {"domain": {"name": NAME}}}}
    federated = servers.machine.federated_keystone
    assert federated is not None
    async with aiohttp.ClientSession() as http, http.post(f"{federated.keystone}/auth/tokens", json=auth) as response:
        return json.loads(await response.read())  # type: ignore[no-any-return]


async def _rotate_secret(servers: Servers, on: Cloud) -> None:
    """Rotate the client secret, and wait until every replica uses it."""
    before = await on.client.get(resources.SECRETS, on.key("keystone-at-pocket-id"))
    from moorage.pocketid.types.oidcclient import KIND, REGENERATE

    await on.client.patch(KIND.resource, on.key("keystone"), {"metadata": {"annotations": {REGENERATE: "true"}}})
    await on.until(resources.SECRETS, "keystone-at-pocket-id", lambda obj: obj["data"] != before["data"])
    await on.until(BACKEND, NAME, lambda obj: not holds("ConfigProjected")(obj))
    await on.until(BACKEND, NAME, holds("Ready"))
