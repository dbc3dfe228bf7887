"""The lifecycle of four backends in one-machine mode.

The tests run in file order. Each leaves the backends attached, and the last detaches them.
"""

import asyncio
import json
import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, condition, holds
from tests.e2e.federation import manifests
from tests.e2e.federation.background_requests import forged_login, repeating
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, USERS, FederatedKeystone
from tests.e2e.federation.machine import FederatedMachine, client, content, federated_machine
from tests.e2e.one_machine.leak_checks import ArgumentRecorder, files, leaks, objects, process_tree, secrets
from tests.e2e.one_machine.machine import command_line
from tests.fakes.idp import Realm, fake_idp
from tests.real.ports import children
from tests.real.process import TICK

from moorage.core.meta import JsonObject
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]
FEDERATED = (ACME, BETA, CORP)
PROVIDER, INSIDE = "127.0.0.10", "127.0.0.13"
"""The address that the operator may fetch from, and another local one that it must not contact."""
DISCOVERY = f"{BETA}/.well-known/openid-configuration"
ALLOWED = ("--federation-metadata-allow-cidrs", f"{PROVIDER}/32")


@pytest.fixture(scope="module")
def machine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FederatedMachine]:
    """A machine with Keystone and the directory's domain, nothing federated yet."""
    with federated_machine(tmp_path_factory.mktemp("federated"), *ALLOWED, fetched=frozenset({BETA})) as running:
        asyncio.run(_deploy(running))
        yield running


async def _deploy(running: FederatedMachine) -> None:
    async with client(running) as api:
        bind, backend = (
            next(item for item in example.manifests(running.up.directory) if item["metadata"]["name"] == name)
            for name in ("planetexpress-bind", example.BACKEND)
        )
        await running.serve(api, bind, backend, keystone={"uwsgi": example.QUICK["uwsgi"]})
        await api.ready(example.BACKEND)


@pytest.fixture(scope="module")
def arguments(machine: FederatedMachine) -> Iterator[ArgumentRecorder]:
    """The arguments of every process of the machine."""
    watcher = ArgumentRecorder(machine.up)
    watcher.start()
    yield watcher
    watcher.end()


@pytest.fixture
def env(machine: FederatedMachine) -> FederatedKeystone:
    """A client of the federated Keystone, with all providers up."""
    assert machine.federated_keystone is not None
    for realm in machine.idp.realms.values():
        realm.down = False
    return machine.federated_keystone


def _processes(machine: FederatedMachine, program: str) -> list[int]:
    """The PIDs of the topmost pod processes that run a program."""
    assert machine.up.process is not None
    everybody = process_tree([machine.up.process.pid, *machine.up.pods()])
    found = {pid for pid in everybody if command_line(pid).startswith(f"{program} ")}
    return sorted(found - {child for pid in found for child in children(pid)})


CRASH_POINTS: list[tuple[str, Callable[[JsonObject], bool]]] = [
    ("its domain exists", holds("DomainReady")),
    ("its objects exist, closed", holds("MappingsReady")),
    ("its sidecar is rolled out", holds("ConfigProjected", "False", "WaitingForRollout")),
]


async def test_attach_survives_crashes(
    machine: FederatedMachine, arguments: ArgumentRecorder, env: FederatedKeystone
) -> None:
    """Kill Keystone, then the operator between writes. Each restart resumes the work."""
    async with client(machine) as api:
        await api.apply(manifests.backends(machine.idp)[ACME])
        for pid in _processes(machine, "uwsgi"):
            os.kill(pid, signal.SIGKILL)
    for moment, reached in CRASH_POINTS:
        async with client(machine) as api:
            found = await api.until(BACKEND, ACME, lambda obj, reached=reached: reached(obj) or holds("Ready")(obj))
            assert found, moment
        await asyncio.to_thread(machine.up.kill)
        await asyncio.to_thread(machine.up.start)
    async with client(machine) as api:
        await api.until(BACKEND, ACME, holds("Ready"))
    found = await env.bearer(env.idp.token(ACME, "alice", "cli"))
    assert (found.status, await env.scoped(found.token, ACME)) == (201, ["member", "reader"]), found.text[:300]


@pytest.mark.case("S1")
async def test_no_forged_login_succeeds_during_attach(
    machine: FederatedMachine, arguments: ArgumentRecorder, api: Cloud, env: FederatedKeystone
) -> None:
    async with repeating(forged_login(env, *FEDERATED)) as attacker:
        await machine.attach(api, BETA, CORP)
    assert attacker.sent > 20
    assert not attacker.failures


@pytest.mark.parametrize("name", FEDERATED)
async def test_users_log_in_with_the_roles_of_their_groups(env: FederatedKeystone, name: str) -> None:
    token = await env.token_of(name)
    details = await env.token_details(token)
    assert (details["user"]["name"], details["user"]["domain"]["name"]) == (USERS[name], name)
    assert await env.scoped(token, name) == ["member", "reader"]


async def test_bearer_and_ldap_logins_work_through_the_sidecar(api: Cloud, env: FederatedKeystone) -> None:
    found = await env.bearer(env.idp.token(ACME, "alice", "cli"))
    assert (found.status, found.user, await env.scoped(found.token, ACME)) == (201, "alice", ["member", "reader"])
    assert (await api.login("fry", "fry")).status == 201


async def test_status_names_the_sp_metadata_secret(api: Cloud, env: FederatedKeystone) -> None:
    backend = await api.client.get(BACKEND, api.key(CORP))
    name = backend["status"]["samlSPMetadataSecretName"]
    secret = await api.client.get(resources.SECRETS, api.key(name))
    assert content(secret, "entityID").decode() == env.mellon("metadata")
    served = await env.raw("GET", f"{env.protected(CORP)}/mellon/metadata")
    assert (served.status, "AssertionConsumerService" in served.text) == (200, True)


@pytest.mark.case("B30")
async def test_new_oidc_signing_key_causes_no_rollout(api: Cloud, env: FederatedKeystone) -> None:
    before, fetched = await api.revision(), env.idp.asked("GET", DISCOVERY)
    env.idp.realm(BETA).rotate()
    assert await env.token_of(BETA)
    await api.request_probe(BETA, "a new key")
    async with asyncio.timeout(60):
        while env.idp.asked("GET", DISCOVERY) == fetched:  # noqa: ASYNC110  there is no event to wait for
            await asyncio.sleep(TICK)
    await api.request_probe(BETA, "")  # reconcile again with the fetched document
    await api.until(BACKEND, BETA, holds("Ready"))
    assert await api.revision() == before


@pytest.mark.case("S6")
async def test_discovery_never_registers_a_client(env: FederatedKeystone) -> None:
    """The provider offers dynamic registration."""
    assert await env.token_of(BETA)
    assert env.idp.asked("GET", DISCOVERY) >= 1
    assert not env.idp.asked("POST", f"{BETA}/register")


async def test_provider_outage_blocks_only_its_own_users(api: Cloud, env: FederatedKeystone) -> None:
    env.idp.realm(ACME).down = True
    token = env.idp.token(ACME, "alice", "cli")
    assert (await env.bearer(token)).status in (401, 502, 503)
    assert (await env.admin_login()).status == 201
    assert (await api.login("fry", "fry")).status == 201
    assert await env.token_of(BETA)
    env.idp.realm(ACME).down = False
    assert (await env.bearer(token)).status == 201


async def test_killed_sidecar_restarts_alone(machine: FederatedMachine, api: Cloud, env: FederatedKeystone) -> None:
    pods = (await api.client.list(resources.PODS, api.namespace, labels="app.kubernetes.io/component=api")).items
    for item in [item for item in pods if item["metadata"].get("deletionTimestamp")]:
        await api.gone(resources.PODS, item["metadata"]["name"])
    (pod,) = [item for item in pods if not item["metadata"].get("deletionTimestamp")]
    (apache,) = _processes(machine, "apache2")
    os.kill(apache, signal.SIGKILL)

    def again(obj: dict) -> bool:  # type: ignore[type-arg]
        states = {item["name"]: item for item in obj["status"].get("containerStatuses", ())}
        return states["federation-proxy"]["restartCount"] >= 1 and all(item["ready"] for item in states.values())

    after = await api.until(resources.PODS, pod["metadata"]["name"], again)
    counts = {item["name"]: item["restartCount"] for item in after["status"]["containerStatuses"]}
    assert [count for name, count in counts.items() if name != "federation-proxy"] == [0]
    async with asyncio.timeout(60):
        while (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status != 201:  # noqa: ASYNC110  there is no event to wait for
            await asyncio.sleep(TICK)


def _hostile(env: FederatedKeystone) -> Iterator[tuple[str, str]]:
    """Invalid SAML metadata, with the text that the status should show for each."""
    good = env.idp.metadata(CORP).decode()
    yield '<!DOCTYPE r [<!ENTITY x SYSTEM "file:///etc/passwd">]><r>&x;</r>', "document type declaration is refused"
    yield good.replace(env.idp.entity(CORP) + '"', 'https://elsewhere.example/"', 1), "entityID"
    yield good.replace("md:KeyDescriptor", "md:Nothing"), "certificate"
    yield good.replace("entityID=", 'validUntil="2020-01-01T00:00:00Z" entityID=', 1), "validUntil"


@pytest.mark.case("B41", "S6", "P4")
async def test_bad_changes_are_held_and_only_expired_metadata_stops_logins(api: Cloud, env: FederatedKeystone) -> None:
    conflict = {"spec": {"oidc": {"sessionType": "client-cookie-persistent"}}}
    await api.client.patch(BACKEND, api.key(ACME), conflict)
    await api.set_secret(
        "beta-ca", **{"ca.crt": "-----BEGIN CERTIFICATE-----\nbm90aGluZw==\n-----END CERTIFICATE-----\n"}
    )
    await api.until(BACKEND, BETA, lambda obj: "caBundleSecretRef" in condition(obj, "ConfigProjected")[2])
    for text, fragment in _hostile(env):
        await api.set_secret("corp-metadata", **{"idp-metadata.xml": text})
        found = await api.until(
            BACKEND, CORP, lambda obj, fragment=fragment: fragment in condition(obj, "ConfigProjected")[2]
        )
        assert "passwd" not in str(found["status"])
        assert "elsewhere" not in str(found["status"])
        if fragment != "validUntil":
            assert await _can_log_in(env, CORP)

    await api.until(BACKEND, CORP, holds("FederationObjectsReady", "False"))
    await api.rolled()  # so that pods which started during the holds serve the logins
    assert not await _can_log_in(env, CORP)
    for name in (ACME, BETA):
        await api.until(BACKEND, name, holds("ConfigProjected", "False", "ChangeHeldBack"))
        assert await env.token_of(name)
    assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 201

    await api.client.patch(BACKEND, api.key(ACME), {"spec": {"oidc": {"sessionType": "client-cookie"}}})
    env.idp.realm(CORP).rotate()
    await api.set_secret("corp-metadata", **{"idp-metadata.xml": env.idp.metadata(CORP).decode()})
    await api.set_secret("beta-ca", **{"ca.crt": env.idp.authority.pem.decode()})
    for name in (CORP, BETA, ACME):
        await api.until(BACKEND, name, holds("Ready"))
        assert await env.token_of(name)


async def _can_log_in(env: FederatedKeystone, name: str) -> bool:
    """Whether a browser login at this provider gives a token."""
    browser = env.new_browser()
    page = await browser.open(env.websso(name))
    if page.form is not None and "username" in page.form.fields:
        page = await browser.post_saml_response(await browser.sign_in(page, USERS[name]))
    return bool(page.token)


@pytest.mark.case("S6")
async def test_metadata_outside_the_allowed_network_is_never_fetched(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone, tmp_path: Path
) -> None:
    """Every spelling of the address must give the same message."""
    *_, backend = manifests.fetched(manifests.backends(machine.idp)[BETA])
    backend = json.loads(json.dumps(backend).replace(f'"{BETA}"', '"inside"'))
    del backend["spec"]["oidc"]["caBundleSecretRef"]
    messages = set()
    with fake_idp(tmp_path, [Realm(ACME)], machine.authority, host=INSIDE) as inside:
        port = inside.url.rpartition(":")[2]
        for host in SPELLED:
            url = f"https://{host}:{port}/realms/{ACME}/.well-known/openid-configuration"
            backend["spec"]["oidc"] |= {"providerMetadataURL": url, "issuer": f"https://{host}/realms/inside"}
            await api.apply([backend])
            found = await api.until(
                BACKEND, "inside", lambda obj, url=url: f"{url} failed" in condition(obj, "ConfigProjected")[2]
            )
            messages.add(condition(found, "ConfigProjected")[2].replace(url, "URL"))
        await machine.detach(api, "inside")
        assert len(messages) == 1, messages
        assert inside.journal == []
    assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 201


SPELLED = (INSIDE, "127.13", "2130706445", "0x7f00000d", "0177.0.0.015", f"[::ffff:{INSIDE}]", "localhost")
"""Spellings of INSIDE, and `localhost`."""


@pytest.mark.case("S7")
async def test_no_secret_leaks_to_logs_objects_or_arguments(
    machine: FederatedMachine, arguments: ArgumentRecorder, api: Cloud
) -> None:
    values = await secrets(api)
    assert {
        "acme-client/clientSecret",
        "keystone-saml-sp/tls.key",
        "keystone-oidc-crypto-passphrase/passphrase",
    } <= set(values)
    texts = [(f"object {item['kind']} {item['metadata']['name']}", str(item)) for item in await objects(api)]
    assert not leaks([*files(machine.up), *texts, ("arguments", "\n".join(arguments.command_lines))], values)


@pytest.mark.case("S1")
async def test_no_forged_login_succeeds_during_detach_and_nothing_is_left(
    machine: FederatedMachine, api: Cloud, env: FederatedKeystone
) -> None:
    async with repeating(forged_login(env, *FEDERATED)) as attacker:
        await machine.detach(api, ACME, BETA)
        assert await env.token_of(CORP)
        assert (await api.login("fry", "fry")).status == 201
        await machine.detach(api, CORP)
        await api.until(resources.DEPLOYMENTS, "keystone", _has_no_sidecar)
        await api.until(KEYSTONE, "keystone", holds("Ready"))
    assert not attacker.failures
    assert not [name for name in await api.mounted() if "federation" in name]
    for name in await _secrets(api):
        await api.gone(resources.SECRETS, name, limit=60)
    async with env.administrator() as admin:
        assert (await admin.call("GET", "/OS-FEDERATION/identity_providers"))["identity_providers"] == []
        assert (await admin.call("GET", "/OS-FEDERATION/mappings"))["mappings"] == []
        names = {item["name"] for item in (await admin.call("GET", "/domains"))["domains"]}
    assert not names & set(FEDERATED)
    assert (await env.admin_login()).status == 201
    assert (await api.login("fry", "fry")).status == 201


def _has_no_sidecar(deployment: JsonObject) -> bool:
    return [item["name"] for item in deployment["spec"]["template"]["spec"]["containers"]] == ["keystone"]


async def _secrets(api: Cloud) -> list[str]:
    """The names of the generated federation Secrets."""
    names = [item["metadata"]["name"] for item in (await api.client.list(resources.SECRETS, api.namespace)).items]
    return [name for name in names if "-federation-" in name or name == "keystone-saml-sp-metadata"]
