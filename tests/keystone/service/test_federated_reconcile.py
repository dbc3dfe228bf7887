"""The Keystone controller with federated backends: attach, change, rollover, detach and crashes."""

import base64
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from tests.crashpoints import Fence, every_crash_point
from tests.keystone.service import federated, given
from tests.keystone.service.federated_steps import (
    SPEC,
    THREE_REPLICAS,
    affinity,
    attach_oidc,
    attach_saml,
    backends_ready,
    deployment,
    detach,
    names,
    request_rollover,
    secret_contents,
    sidecar_files,
)
from tests.keystone.service.harness import KeystoneHarness, api_server, harness_factory, keystone_harness

from moorage.core.meta import JsonObject, Key
from moorage.keystone.delivery.assembly.federation import CONFIG_VOLUME
from moorage.keystone.service.state import mounted
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND
from moorage.kube.client import Client
from moorage.kube.resources import EVENTS
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, JOB, SECRET, SERVICE

pytestmark = pytest.mark.slow

_NAMES = iter(f"fed-{number}" for number in range(10_000))
ENTITY_PATH = "/v3/OS-FEDERATION/identity_providers/corp/protocols/mapped/auth/mellon/metadata"


@pytest.fixture
async def client(tmp_path: Path) -> AsyncIterator[Client]:
    async with api_server(tmp_path) as found:
        yield found


@pytest.fixture
async def env(client: Client) -> AsyncIterator[KeystoneHarness]:
    async with keystone_harness(client, next(_NAMES), spec=SPEC) as found:
        yield found


async def change(env: KeystoneHarness, name: str, values: dict[str, str]) -> None:
    encoded = {key: base64.b64encode(value.encode()).decode() for key, value in values.items()}
    await env.client.patch(SECRET, Key(env.namespace, name), {"data": encoded})


def certificates(document: bytes) -> int:
    """The number of signing certificates in SP metadata."""
    return document.count(b'use="signing"')


@pytest.mark.case("P1")
@pytest.mark.case("C15")
async def test_oidc_attach_adds_the_sidecar_and_detach_removes_it_without_rerunning_jobs(env: KeystoneHarness) -> None:
    await env.drive()
    jobs = {job["metadata"]["uid"] for job in (await env.client.list(JOB, env.namespace)).items}
    before = (await deployment(env))["metadata"]["generation"]
    await attach_oidc(env)
    await env.drive()
    live = await deployment(env)
    assert [item["name"] for item in live["spec"]["template"]["spec"]["containers"]] == ["keystone", "federation-proxy"]
    assert live["metadata"]["generation"] == before + 1
    assert await backends_ready(env) == ("True", "AllBackendsProjected")
    assert {"acme.provider", "acme.client", "acme.conf", "proxy.conf"} <= set(await sidecar_files(env))
    fence = Fence()
    await env.drive(fence)
    assert fence.writes == 0
    await detach(env, "acme")
    await env.drive()
    assert [item["name"] for item in (await deployment(env))["spec"]["template"]["spec"]["containers"]] == ["keystone"]
    assert await backends_ready(env) == ("True", "IdentityBackendsNotRequired")
    assert not [name for name in await names(env) if "-federation-" in name]
    assert {job["metadata"]["uid"] for job in (await env.client.list(JOB, env.namespace)).items} == jobs


@pytest.mark.case("S1", "P4")
async def test_detach_works_without_the_admin_secret(env: KeystoneHarness) -> None:
    await attach_oidc(env)
    await attach_saml(env)
    await env.drive()
    secret = Key(env.namespace, "keystone-admin")
    held = await env.client.get(SECRET, secret)
    await env.client.delete(SECRET, secret)
    await detach(env, "acme")
    await env.drive()
    assert not [name for name in await sidecar_files(env) if name.startswith("acme.")]
    assert "corp.digest" in await sidecar_files(env)
    found = await env.conditions()
    assert found["SecretsReady"] == ("False", "WaitingForAdminCredentials")
    assert found["BootstrapReady"] == ("True", "BootstrapComplete")
    await env.put(SECRET, {**held, "metadata": {"name": secret.name, "namespace": env.namespace}})
    await env.drive()
    assert (await env.conditions())["Ready"] == ("True", "AllReady")


@pytest.mark.case("S8")
async def test_new_client_secret_rolls_once_and_prunes_the_old_one(env: KeystoneHarness) -> None:
    """Old generations are kept for a rollback only if they have the same secrets."""
    await attach_oidc(env)
    await env.drive()
    first = mounted(await deployment(env), CONFIG_VOLUME)
    await env.client.patch(BACKEND.resource, Key(env.namespace, "acme"), {"spec": {"oidc": {"scopes": ["openid"]}}})
    await env.drive()
    second = mounted(await deployment(env), CONFIG_VOLUME)
    assert {first, second} <= await names(env)
    generation = (await deployment(env))["metadata"]["generation"]
    await change(env, "client", {"clientSecret": "another"})
    await env.drive()
    assert (await deployment(env))["metadata"]["generation"] == generation + 1
    left = {name for name in await names(env) if "-federation-" in name}
    assert left == {mounted(await deployment(env), CONFIG_VOLUME)}
    assert b"another" in (await sidecar_files(env))["acme.client"]


@pytest.mark.case("P4")
async def test_missing_client_secret_affects_only_its_backend(env: KeystoneHarness) -> None:
    await attach_oidc(env)
    await env.drive()
    before = await sidecar_files(env)
    await attach_oidc(env, name="broken", client="nowhere")
    await env.drive()
    assert await backends_ready(env) == ("False", "WaitingForBackends")
    assert [event.reason for event in env.events].count("IdentityBackendSkipped") == 1
    await env.put(SECRET, given.secret("nowhere", {"clientSecret": "here"}))
    await env.drive()
    assert await backends_ready(env) == ("True", "AllBackendsProjected")
    after = await sidecar_files(env)
    assert {key: after[key] for key in before if key.startswith("acme.")} == {
        key: before[key] for key in before if key.startswith("acme.")
    }
    assert "broken.client" in after


async def test_invalid_passphrase_secret_blocks_only_oidc(env: KeystoneHarness) -> None:
    await env.put(SECRET, given.secret("keystone-oidc-crypto-passphrase", {"other": "x"}))
    await attach_oidc(env)
    await env.drive()
    assert await backends_ready(env) == ("False", "WaitingForBackends")
    assert (await env.conditions())["KeystoneAPIReady"] == ("True", "APIHealthy")
    assert [event.reason for event in env.events].count("IdentityBackendSkipped") == 1
    await env.client.delete(SECRET, Key(env.namespace, "keystone-oidc-crypto-passphrase"))
    await env.drive()
    assert await backends_ready(env) == ("True", "AllBackendsProjected")


async def test_backend_waits_for_the_proxy_image_with_one_warning(env: KeystoneHarness) -> None:
    await env.client.patch(KIND.resource, env.key, {"spec": {"federation": None}})
    await attach_oidc(env)
    await env.drive()
    await env.drive()
    assert await backends_ready(env) == ("False", "WaitingForBackends")
    assert [event.reason for event in env.events].count("FederationProxyImageMissing") == 1
    await env.client.patch(KIND.resource, env.key, {"spec": {"federation": federated.FEDERATION}})
    await env.drive()
    assert await backends_ready(env) == ("True", "AllBackendsProjected")


@pytest.mark.case("C5")
async def test_sp_metadata_is_published_before_the_backend_is_ready(env: KeystoneHarness) -> None:
    await attach_saml(env, ready=False)
    await env.drive()
    found = await secret_contents(env, "keystone-saml-sp-metadata")
    assert found["entityID"].decode() == f"https://keystone.acme.test{ENTITY_PATH}"
    assert found["entityID"] in found["sp-metadata.xml"]
    pair = await env.client.get(SECRET, Key(env.namespace, "keystone-saml-sp"))
    assert (pair["type"], set(pair["data"])) == ("kubernetes.io/tls", {"tls.crt", "tls.key"})
    assert await sidecar_files(env) == {}


@pytest.mark.case("K12")
async def test_changed_entity_id_warns_once_with_both_values(env: KeystoneHarness) -> None:
    """The identity provider's registration must be updated."""
    await attach_saml(env)
    await env.drive()
    assert "SAMLEntityIDChanged" not in [event.reason for event in env.events]
    other = {"spec": {"bootstrap": {"publicEndpoint": "https://other.acme.test/v3"}}}
    await env.client.patch(KIND.resource, env.key, other)
    await env.drive()
    await env.drive()
    (reported,) = [event for event in env.events if event.reason == "SAMLEntityIDChanged"]
    assert (reported.type, "keystone.acme.test" in reported.message, "other.acme.test" in reported.message) == (
        "Warning",
        True,
        True,
    )


async def test_last_saml_detach_removes_the_metadata_and_keeps_the_key_pair(env: KeystoneHarness) -> None:
    await attach_saml(env)
    await env.drive()
    await detach(env, "corp")
    await env.drive()
    left = await names(env)
    assert "keystone-saml-sp-metadata" not in left
    assert "keystone-saml-sp" in left
    assert not [name for name in left if "-federation-" in name]


async def test_key_pair_rollover_stages_then_switches(env: KeystoneHarness) -> None:
    """While staged, the metadata has both certificates and the old key signs."""
    await attach_saml(env)
    await env.drive()
    old = await secret_contents(env, "keystone-saml-sp")
    await request_rollover(env, "stage")
    await env.drive()
    staged = await secret_contents(env, "keystone-saml-sp-next")
    assert staged["tls.key"] != old["tls.key"]
    assert certificates((await secret_contents(env, "keystone-saml-sp-metadata"))["sp-metadata.xml"]) == 2
    assert (await sidecar_files(env))["sp-key.pem"] == old["tls.key"]
    await request_rollover(env, "switch")
    await env.drive()
    assert await secret_contents(env, "keystone-saml-sp") == staged
    assert "keystone-saml-sp-next" not in await names(env)
    assert certificates((await secret_contents(env, "keystone-saml-sp-metadata"))["sp-metadata.xml"]) == 1
    assert (await sidecar_files(env))["sp-key.pem"] == staged["tls.key"]
    assert [event.reason for event in env.events].count("SAMLKeyPairSwitched") == 1
    fence = Fence()
    await env.drive(fence)
    assert fence.writes == 0
    generations = [await secret_contents(env, name) for name in await names(env) if "-federation-" in name]
    assert all(found["sp-key.pem"] == staged["tls.key"] for found in generations)


async def test_removing_the_annotation_discards_the_staged_pair(env: KeystoneHarness) -> None:
    await attach_saml(env)
    await env.drive()
    old = await secret_contents(env, "keystone-saml-sp")
    await request_rollover(env, "stage")
    await env.drive()
    await request_rollover(env, None)
    await env.drive()
    assert "keystone-saml-sp-next" not in await names(env)
    assert await secret_contents(env, "keystone-saml-sp") == old
    assert certificates((await secret_contents(env, "keystone-saml-sp-metadata"))["sp-metadata.xml"]) == 1


async def test_deleted_key_pair_that_served_no_login_is_regenerated_with_a_warning(env: KeystoneHarness) -> None:
    await attach_saml(env)
    await env.drive()
    old = await secret_contents(env, "keystone-saml-sp")
    assert "SAMLKeyPairLost" not in [event.reason for event in env.events]
    await env.client.delete(SECRET, Key(env.namespace, "keystone-saml-sp"))
    await env.drive()
    new = await secret_contents(env, "keystone-saml-sp")
    assert new["tls.key"] != old["tls.key"]
    assert (await sidecar_files(env))["sp-key.pem"] == new["tls.key"]
    (reported,) = [event for event in env.events if event.reason == "SAMLKeyPairLost"]
    assert (reported.type, "register the new SP metadata" in reported.message) == ("Warning", True)


async def test_deleted_passphrase_is_regenerated_with_a_warning(env: KeystoneHarness) -> None:
    await attach_oidc(env)
    await env.drive()
    assert "OIDCPassphraseLost" not in [event.reason for event in env.events]
    backend = await env.client.get(BACKEND.resource, Key(env.namespace, "acme"))
    reached = {**backend["status"]["conditions"][0], "type": "ConfigProjected"}
    status = {"status": {"conditions": [*backend["status"]["conditions"], reached]}}
    await env.client.patch(BACKEND.resource, Key(env.namespace, "acme"), status, subresource="status")
    await env.client.delete(SECRET, Key(env.namespace, "keystone-oidc-crypto-passphrase"))
    await env.drive()
    assert "keystone-oidc-crypto-passphrase" in await names(env)
    (reported,) = [event for event in env.events if event.reason == "OIDCPassphraseLost"]
    assert (reported.type, "sign in again" in reported.message) == ("Warning", True)


async def test_corrupt_key_pair_is_reported_and_not_overwritten(env: KeystoneHarness) -> None:
    await attach_saml(env)
    await env.drive()
    await change(env, "keystone-saml-sp", {"tls.key": "nonsense"})
    await env.drive()
    found = (await env.keystone())["status"]["conditions"]
    (reported,) = [item["message"] for item in found if item["type"] == "IdentityBackendsReady"]
    assert (
        "keystone-saml-sp: tls.key is not an unencrypted PEM private key;"
        " restore it from a backup, or save a copy and delete the Secret to generate a new pair" in reported
    )


@pytest.mark.case("C10")
async def test_invalid_user_certificate_affects_only_its_backend(env: KeystoneHarness) -> None:
    await env.put(SECRET, given.secret("brought", {"tls.crt": "nonsense", "tls.key": "nonsense"}))
    await attach_oidc(env)
    await attach_saml(env, pair="brought")
    await env.drive()
    assert await backends_ready(env) == ("False", "WaitingForBackends")
    assert "acme.client" in await sidecar_files(env)
    assert (await env.conditions())["DeploymentReady"] == ("True", "DeploymentReady")
    await change(env, "brought", {"tls.crt": federated.CRT, "tls.key": federated.PRIVATE})
    await env.drive()
    assert await backends_ready(env) == ("True", "AllBackendsProjected")
    assert "keystone-saml-sp" not in await names(env)


@pytest.mark.case("K11")
@pytest.mark.case("K22")
async def test_saml_deployment_exists_only_with_several_replicas(client: Client) -> None:
    async with keystone_harness(client, next(_NAMES), spec=THREE_REPLICAS) as env:
        await attach_saml(env)
        await env.drive()
        single, api = await deployment(env, "keystone-saml"), await deployment(env)
        assert (single["spec"]["replicas"], single["spec"]["strategy"]) == (1, {"type": "Recreate"})
        assert ["SAML_HERE" in commands(item) for item in (single, api)] == [True, False]
        assert await affinity(env) == "ClientIP"
        assert await backends_ready(env) == ("True", "AllBackendsProjected")
        await env.client.patch(KIND.resource, env.key, {"spec": {"deployment": {"replicas": 1}}})
        await env.drive()
        assert await names(env, DEPLOYMENT) == await names(env, SERVICE) == {"keystone"}
        assert "SAML_HERE" in commands(await deployment(env))
        await detach(env, "corp")
        await env.drive()
        assert await affinity(env) == "None"
        assert await backends_ready(env) == ("True", "IdentityBackendsNotRequired")


def commands(live: JsonObject) -> list[str]:
    containers = live["spec"]["template"]["spec"]["containers"]
    return [word for item in containers if item["name"] == "federation-proxy" for word in item["command"]]


@pytest.mark.case("K22")
async def test_ready_waits_for_the_saml_pod(client: Client) -> None:
    async with keystone_harness(client, next(_NAMES), spec=THREE_REPLICAS) as env:
        await env.drive()
        await attach_saml(env)
        env.pods_ready = False
        await env.drive()
        assert await backends_ready(env) == ("False", "WaitingForRollout")
        env.pods_ready = True
        await env.drive()
        assert await backends_ready(env) == ("True", "AllBackendsProjected")


@pytest.mark.case("P2")
async def test_federation_secrets_appear_only_in_secret_data(env: KeystoneHarness) -> None:
    await attach_oidc(env)
    await attach_saml(env)
    await env.drive()
    texts: list[str] = [str(await env.keystone()), str(env.events)]
    for rt in (CONFIG_MAP, DEPLOYMENT, JOB, EVENTS, SERVICE):
        texts += [str(item) for item in (await env.client.list(rt, env.namespace)).items]
    texts += [str(item["metadata"]) for item in (await env.client.list(SECRET, env.namespace)).items]
    values = [b"s3cret-client", (await secret_contents(env, "keystone-oidc-crypto-passphrase"))["passphrase"]]
    values += [
        line
        for line in (await secret_contents(env, "keystone-saml-sp"))["tls.key"].splitlines()
        if b"-----" not in line
    ]
    for value in values:
        encoded = base64.b64encode(value).decode()
        assert not any(value.decode() in text or encoded in text for text in texts)


# --- crashes


async def state(env: KeystoneHarness) -> JsonObject:
    """The observable state, without names that are hashed from a random key pair or passphrase."""
    found = await env.state()
    found.pop("volumes")
    found["Secret"] = sorted(name.rpartition("-")[0] if "-federation-" in name else name for name in found["Secret"])
    documents = {key: value for key, value in (await sidecar_files(env)).items() if key.startswith("acme.")}
    return {**found, "files": sorted(await sidecar_files(env)), "documents": documents}


@contextlib.asynccontextmanager
async def _attaching(client: Client) -> AsyncIterator[KeystoneHarness]:
    async with keystone_harness(client, "crashing", spec=THREE_REPLICAS) as env:
        await attach_oidc(env)
        await attach_saml(env)
        yield env


@contextlib.asynccontextmanager
async def _detaching(client: Client) -> AsyncIterator[KeystoneHarness]:
    async with _attaching(client) as env:
        await env.drive()
        await detach(env, "acme")
        await detach(env, "corp")
        yield env


@contextlib.asynccontextmanager
async def _switching(client: Client) -> AsyncIterator[KeystoneHarness]:
    async with keystone_harness(client, "crashing", spec=SPEC) as env:
        await attach_saml(env)
        await env.drive()
        await request_rollover(env, "stage")
        await env.drive()
        await request_rollover(env, "switch")
        yield env


@pytest.mark.acceptance
@pytest.mark.case("P5")
@pytest.mark.timeout(600)
async def test_every_crash_point_of_attach_converges(tmp_path: Path) -> None:
    assert await every_crash_point(harness_factory(tmp_path, _attaching), KeystoneHarness.drive, state) >= 20


@pytest.mark.case("P5")
@pytest.mark.timeout(600)
async def test_every_crash_point_of_detach_converges(tmp_path: Path) -> None:
    assert await every_crash_point(harness_factory(tmp_path, _detaching), KeystoneHarness.drive, state) > 5


@pytest.mark.acceptance
@pytest.mark.case("P5")
@pytest.mark.timeout(600)
async def test_every_crash_point_of_a_rollover_converges(tmp_path: Path) -> None:
    staged = harness_factory(tmp_path, _switching)

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[KeystoneHarness]:
        async with staged() as env:
            found = await secret_contents(env, "keystone-saml-sp-next")
            yield env
            assert await secret_contents(env, "keystone-saml-sp") == found

    assert await every_crash_point(fresh, KeystoneHarness.drive, state) >= 4
