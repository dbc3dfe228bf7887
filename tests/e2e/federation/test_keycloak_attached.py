"""The operator attaches a real Keycloak by its published metadata, on one machine and on kube-apiserver."""

import asyncio
import itertools
from collections.abc import Iterator

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, holds
from tests.e2e.example import ADMIN_PASSWORD
from tests.e2e.federation import enterprise_realms, manifests
from tests.e2e.federation.background_requests import forged_login, repeating
from tests.e2e.federation.federated_keystone import ACME, CORP, USERS, FederatedKeystone
from tests.e2e.federation.machine import (
    SP_METADATA,
    FederatedMachine,
    client,
    content,
    federated_cluster,
    federated_machine,
)
from tests.e2e.federation.realms import KeycloakFederation, backends, realms, register, rotate
from tests.fakes.idp import ServiceProvider
from tests.real.certificates import Authority
from tests.real.keycloak import Keycloak, keycloak, redirect

from moorage.kube import resources

pytestmark = [pytest.mark.acceptance, pytest.mark.conformance, pytest.mark.e2e, pytest.mark.timeout(900)]
KEYCLOAK = "127.0.0.11"
ALLOWED = ("--federation-metadata-allow-cidrs", f"{KEYCLOAK}/32")
PROVIDERS = (ACME, CORP)
LDAP = example.BACKEND
PLATFORMS = {"one-machine": federated_machine, "kube-apiserver": federated_cluster}
PRIORITIES = itertools.count(200)


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Keycloak]:
    """One Keycloak for both platforms. Each test sets its redirect URIs."""
    nowhere = realms("https://nowhere.example.test")
    with keycloak(tmp_path_factory.mktemp("keycloak"), nowhere, Authority(), host=KEYCLOAK) as served:
        yield served


@pytest.fixture(scope="module", params=["one-machine", "kube-apiserver"])
def machine(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, provider: Keycloak
) -> Iterator[FederatedMachine]:
    """A Keystone without backends. The operator may fetch only from Keycloak's address."""
    created = PLATFORMS[request.param](tmp_path_factory.mktemp(request.param), *ALLOWED, authority=provider.authority)
    with created as found:

        async def serve() -> None:
            async with client(found) as api:
                await found.serve(api)

        asyncio.run(serve())
        yield found


@pytest.fixture
def env(machine: FederatedMachine) -> FederatedKeystone:
    assert machine.federated_keystone is not None
    return machine.federated_keystone


@pytest.mark.case("S1", "B30", "K16")
async def test_lifecycle_with_fetched_metadata(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone, provider: Keycloak
) -> None:
    """Covers attach, key rotation, an outage and detach, while forged logins are refused throughout."""
    await redirect(provider, realms(machine.base))
    keycloak_env = KeycloakFederation(env.base, env.keystone, None, machine.trust, ADMIN_PASSWORD, provider=provider)  # type: ignore[arg-type]
    async with repeating(forged_login(keycloak_env, *PROVIDERS)) as attacker:
        directory = example.manifests(machine.up.directory)
        await api.apply([item for item in directory if item["metadata"]["name"] in ("planetexpress-bind", LDAP)])
        await _attach(api, provider)
        await api.ready(LDAP)
        assert (await api.login("fry", "fry")).status == 201
        for name in PROVIDERS:
            token = await keycloak_env.token_of(name)
            assert (await keycloak_env.token_details(token))["user"]["name"] == USERS[name]
            assert await keycloak_env.scoped(token, name) == ["member", "reader"]
        found = await keycloak_env.bearer(await provider.token(ACME, USERS[ACME], "cli"))
        assert (found.status, found.user) == (201, USERS[ACME])
        await _check_key_rotation(api, keycloak_env)
        await _check_outage(api, keycloak_env)
        await _detach_all(machine, api, keycloak_env)
    assert not attacker.failures
    live = await api.client.get(resources.DEPLOYMENTS, api.key("keystone"))
    assert [item["name"] for item in live["spec"]["template"]["spec"]["containers"]] == ["keystone"]
    assert (await env.admin_login()).status == 201


@pytest.mark.parametrize("machine", ["one-machine"], indirect=True)
async def test_long_issuers_pkce_and_uri_named_attributes(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone, provider: Keycloak
) -> None:
    await redirect(provider, realms(machine.base))
    keycloak_env = KeycloakFederation(env.base, env.keystone, None, machine.trust, ADMIN_PASSWORD, provider=provider)  # type: ignore[arg-type]
    try:
        await enterprise_realms.attach(api, keycloak_env)
        await enterprise_realms.check_logins(keycloak_env)
        await enterprise_realms.check_other_provider_is_refused(keycloak_env)
    finally:
        await machine.detach(api, *enterprise_realms.BACKENDS)


async def _detach_all(machine: FederatedMachine, api: Cloud, keycloak_env: KeycloakFederation) -> None:
    """Detach the backends in turn, checking that the remaining ones still work."""
    await machine.detach(api, CORP)
    assert (await keycloak_env.bearer(await keycloak_env.provider.token(ACME, USERS[ACME], "cli"))).status == 201
    assert (await api.login("fry", "fry")).status == 201
    await machine.detach(api, LDAP)
    assert (await keycloak_env.bearer(await keycloak_env.provider.token(ACME, USERS[ACME], "cli"))).status == 201
    await machine.detach(api, ACME)
    await api.until(KEYSTONE, "keystone", holds("IdentityBackendsReady", reason="IdentityBackendsNotRequired"))


async def _attach(api: Cloud, provider: Keycloak) -> None:
    """Apply both backends, register the service provider, and wait until they are Ready."""
    found, authority = await backends(provider), provider.authority.pem.decode()
    descriptor = f"{provider.issuer(CORP)}/protocol/saml/descriptor"
    await api.apply(manifests.fetched(found[ACME]))
    await api.apply(manifests.by_url(found[CORP], descriptor, authority))
    exported = await api.until(resources.SECRETS, SP_METADATA, lambda obj: bool(obj.get("data")))
    await register(provider, ServiceProvider.of(content(exported, "sp-metadata.xml")))
    for name in PROVIDERS:
        await api.until(BACKEND, name, holds("Ready"))


async def _check_key_rotation(api: Cloud, keycloak_env: KeycloakFederation) -> None:
    """A new SAML key needs a metadata fetch. A new OIDC key works at once, without a rollout."""
    await rotate(keycloak_env.provider, CORP, next(PRIORITIES))
    page = await keycloak_env.sign_in(keycloak_env.new_browser(), CORP)
    assert (page.status, page.token) == (400, "")
    await api.request_probe(CORP, "new key")
    await api.until(BACKEND, CORP, holds("ConfigProjected", "False"))
    for name in PROVIDERS:
        await api.until(BACKEND, name, holds("Ready"))
    assert (await keycloak_env.sign_in(keycloak_env.new_browser(), CORP)).token
    before = await api.revision()
    await rotate(keycloak_env.provider, ACME, next(PRIORITIES))
    assert await keycloak_env.token_of(ACME)
    assert await api.revision() == before


async def _check_outage(api: Cloud, keycloak_env: KeycloakFederation) -> None:
    """Federated logins fail, password logins work, and the backends stay Ready with stale metadata."""
    token, before = await keycloak_env.provider.token(ACME, USERS[ACME], "cli"), await api.revision()
    with keycloak_env.provider.down():
        assert (await keycloak_env.bearer(token)).status == 401
        assert (await keycloak_env.admin_login()).status == 201
        for name in PROVIDERS:
            await api.request_probe(name, "down")
            found = await api.until(BACKEND, name, lambda obj: obj["status"]["metadata"].get("stale"))
            assert holds("Ready")(found), found["status"]
    for name in PROVIDERS:
        await api.request_probe(name, "up")
        await api.until(BACKEND, name, lambda obj: not obj["status"]["metadata"].get("stale"))
    assert await keycloak_env.provider.is_active(ACME, token, "keystone")
    assert (await keycloak_env.bearer(token)).status == 201
    assert await api.revision() == before
