"""The Keystone controller on the embedded API server: attach, rotate, detach and idempotence."""

import base64
import contextlib
import re
from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path

import pytest
from tests.crashpoints import Fence, cached_context, every_crash_point
from tests.keystone.service import given
from tests.keystone.service.harness import KeystoneHarness, api_server, harness_factory, keystone_harness

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import JsonObject, Key
from moorage.core.unfilled import placeholder
from moorage.keystone.service.controller import build_controller
from moorage.keystone.service.keys import repository
from moorage.keystone.service.state import mounted
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND, PROFILE
from moorage.kube.client import Client
from moorage.kube.errors import NotFound
from moorage.kube.resources import EVENTS, NAMESPACES
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, JOB, NETWORK_POLICY, OWNED, POD, SECRET, SERVICE
from moorage.runtime.reconciler import Reconciler

pytestmark = pytest.mark.slow

_NAMES = iter(f"site-{number}" for number in range(10_000))


@pytest.fixture
async def client(tmp_path: Path) -> AsyncIterator[Client]:
    async with api_server(tmp_path) as found:
        yield found


@pytest.fixture
async def env(client: Client) -> AsyncIterator[KeystoneHarness]:
    async with keystone_harness(client, next(_NAMES)) as found:
        yield found


async def attach(env: KeystoneHarness, **short: object) -> None:
    """Create a backend whose domain is ready."""
    await env.put(BACKEND.resource, given.backend({"name": "acme", **short}))


async def secret_data(env: KeystoneHarness, name: str) -> dict[str, str]:
    return repository.keys_of(await env.client.get(SECRET, Key(env.namespace, name)))


async def domains_secret(env: KeystoneHarness) -> str | None:
    return mounted(await env.client.get(DEPLOYMENT, env.key), "domains")


async def generations(env: KeystoneHarness) -> list[str]:
    items = (await env.client.list(SECRET, env.namespace)).items
    return [item["metadata"]["name"] for item in items if "-domains-" in item["metadata"]["name"]]


async def change_secret(env: KeystoneHarness, name: str, data: dict[str, str]) -> None:
    encoded = {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}
    await env.client.patch(SECRET, Key(env.namespace, name), {"data": encoded})


@pytest.mark.case("B09")
@pytest.mark.case("P1")
async def test_keystone_becomes_ready_and_a_restart_writes_nothing(env: KeystoneHarness) -> None:
    await env.drive()
    assert {status for status, _ in (await env.conditions()).values()} == {"True"}
    status = (await env.keystone())["status"]
    assert status["endpoint"] == f"http://keystone.{env.namespace}.svc.cluster.local:5000/v3"
    assert status["installedRelease"] == "30.0.0"
    fence = Fence()
    await env.drive(fence)
    assert fence.writes == 0


@pytest.mark.case("B09")
async def test_a_changed_bind_password_rolls_once(env: KeystoneHarness) -> None:
    await attach(env)
    await env.drive()
    first = await domains_secret(env)
    generation = (await env.client.get(DEPLOYMENT, env.key))["metadata"]["generation"]
    await change_secret(env, "bind", {"password": "another"})
    await env.drive()
    second = await domains_secret(env)
    assert second not in (first, None)
    assert (await env.client.get(DEPLOYMENT, env.key))["metadata"]["generation"] == generation + 1
    assert await generations(env) == sorted([first, second])
    fence = Fence()
    await env.drive(fence)
    assert fence.writes == 0


@pytest.mark.case("B09")
@pytest.mark.case("K6")
async def test_trailing_newline_in_the_secret_causes_no_rollout(env: KeystoneHarness) -> None:
    """`kubectl create secret --from-file` usually adds one."""
    await attach(env)
    await env.drive()
    before = await domains_secret(env)
    await change_secret(env, "bind", {"password": "s3cret-bind\n"})
    await env.drive()
    assert await domains_secret(env) == before


@pytest.mark.case("B08")
async def test_the_last_detach_leaves_no_copy_of_a_password(env: KeystoneHarness) -> None:
    await attach(env)
    await attach(env, name="other", domain="Other")
    await env.drive()
    assert sorted(await secret_data(env, str(await domains_secret(env)))) == [
        "keystone.Other.conf",
        "keystone.acme.conf",
    ]
    await env.client.delete(BACKEND.resource, Key(env.namespace, "other"))
    await env.drive()
    assert sorted(await secret_data(env, str(await domains_secret(env)))) == ["keystone.acme.conf"]
    await env.client.delete(BACKEND.resource, Key(env.namespace, "acme"))
    await env.drive()
    assert await domains_secret(env) is None
    assert await generations(env) == []
    assert (await env.conditions())["IdentityBackendsReady"] == ("True", "IdentityBackendsNotRequired")


@pytest.mark.parametrize("policy", ["Retain", "Delete"])
async def test_domain_specific_drivers_stay_on_for_a_retained_domain(env: KeystoneHarness, policy: str) -> None:
    key = Key(env.namespace, "acme")
    await attach(env)
    patch = {"metadata": {"finalizers": ["example.org/test"]}, "spec": {"domain": {"deletionPolicy": policy}}}
    await env.client.patch(BACKEND.resource, key, patch)
    await env.drive()

    await env.client.delete(BACKEND.resource, key)
    await env.drive()
    await env.client.patch(BACKEND.resource, key, {"metadata": {"finalizers": None}})
    await env.drive()

    config = await env.client.list(CONFIG_MAP, env.namespace)
    mounted = (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"]["spec"]["volumes"][0]["configMap"]["name"]
    text = next(c["data"]["keystone.conf"] for c in config.items if c["metadata"]["name"] == mounted)
    assert ("domain_specific_drivers_enabled" in text) is (policy == "Retain")


async def test_three_old_generations_are_kept(env: KeystoneHarness) -> None:
    await attach(env)
    for number in range(6):
        await change_secret(env, "bind", {"password": f"password-{number}"})
        await env.drive()
    assert len(await generations(env)) == 4
    assert await domains_secret(env) in await generations(env)


@pytest.mark.case("C15")
async def test_attach_and_detach_rerun_no_job(env: KeystoneHarness) -> None:
    await env.drive()
    before = {job["metadata"]["uid"] for job in (await env.client.list(JOB, env.namespace)).items}
    await attach(env)
    await env.drive()
    await env.client.delete(BACKEND.resource, Key(env.namespace, "acme"))
    await env.drive()
    assert {job["metadata"]["uid"] for job in (await env.client.list(JOB, env.namespace)).items} == before


async def test_new_admin_password_reruns_bootstrap_without_a_rollout(env: KeystoneHarness) -> None:
    await env.drive()
    job = await env.client.get(JOB, Key(env.namespace, "keystone-bootstrap"))
    template = (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"]
    await change_secret(env, "keystone-admin", {"password": "new"})
    await env.drive()
    again = await env.client.get(JOB, Key(env.namespace, "keystone-bootstrap"))
    assert again["metadata"]["uid"] != job["metadata"]["uid"]
    assert (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"] == template
    assert (await env.conditions())["Ready"] == ("True", "AllReady")


@pytest.mark.case("P4")
async def test_faulty_backend_is_skipped_with_one_warning(env: KeystoneHarness) -> None:
    await attach(env)
    await attach(env, name="broken", domain="broken", bind="nowhere")
    await env.drive()
    assert sorted(await secret_data(env, str(await domains_secret(env)))) == ["keystone.acme.conf"]
    found = next(c for c in (await env.keystone())["status"]["conditions"] if c["type"] == "IdentityBackendsReady")
    assert (found["status"], found["reason"]) == ("False", "WaitingForBackends")
    assert found["message"].startswith("Waiting for identity backends: broken (")
    await env.drive()
    assert [event.reason for event in env.events].count("IdentityBackendSkipped") == 1
    assert (await env.conditions())["KeystoneAPIReady"] == ("True", "APIHealthy")


async def test_status_names_only_a_lasting_fault_of_an_awaited_backend(env: KeystoneHarness) -> None:
    await attach(env)
    key = Key(env.namespace, "acme")
    [stored, *_] = (await env.client.get(BACKEND.resource, key))["status"]["conditions"]

    async def fault_with(reason: str, ready: str = "False", **fields: object) -> str | None:
        domain = stored | {"type": "DomainReady", "status": ready, "reason": reason}
        status = {"observedGeneration": 1, "conditions": [domain], "health": None, "heldChange": None, **fields}
        await env.client.patch(BACKEND.resource, key, {"status": status}, subresource="status")
        await env.drive()
        return (await env.keystone())["status"].get("backendFault")

    failing = {"verdict": "Failing", "reason": "BindRefused", "message": ""}
    held = {"cause": "BindRefused", "message": "", "revision": "abc"}
    assert await fault_with("WaitingForKeystoneAPI") is None
    assert await fault_with("DomainAlreadyExists") == "backend acme reports DomainAlreadyExists"
    assert await fault_with("DomainAlreadyExists", observedGeneration=0) is None
    assert await fault_with("WaitingForDirectory", health=failing) == "backend acme reports BindRefused"
    assert await fault_with("WaitingForDirectory", heldChange=held) == "backend acme reports BindRefused"
    assert await fault_with("DomainProvisioned", "True", health=failing) is None


@pytest.mark.case("B77")
@pytest.mark.case("P2")
async def test_passwords_and_keys_appear_only_in_secret_data(env: KeystoneHarness) -> None:
    await attach(env)
    await env.drive()
    texts: list[str] = [str(await env.keystone()), str(env.events)]
    for rt in (CONFIG_MAP, DEPLOYMENT, JOB, EVENTS):
        texts += [str(item) for item in (await env.client.list(rt, env.namespace)).items]
    secrets = (await env.client.list(SECRET, env.namespace)).items
    texts += [str(item["metadata"]) for item in secrets]
    for word in ("s3cret-admin", "s3cret-bind", *(await secret_data(env, "keystone-fernet-keys")).values()):
        encoded = base64.b64encode(word.encode()).decode()
        assert not any(word in text or encoded in text for text in texts)


async def test_unhealthy_api_is_reported_until_it_recovers(env: KeystoneHarness) -> None:
    env.stub.status = 503
    await env.drive()
    found = next(c for c in (await env.keystone())["status"]["conditions"] if c["type"] == "KeystoneAPIReady")
    assert (found["reason"], found["message"].endswith("answered 503")) == ("APIUnhealthy", True)
    env.stub.status = 200
    await env.drive()
    assert (await env.conditions())["Ready"] == ("True", "AllReady")


async def test_failed_db_sync_is_reported_and_blocks_the_deployment(env: KeystoneHarness) -> None:
    env.jobs_fail = True
    await env.drive()
    assert (await env.conditions())["DatabaseReady"] == ("False", "DBSyncFailed")
    assert (await env.client.list(DEPLOYMENT, env.namespace)).items == ()
    env.jobs_fail, env.later = False, timedelta(minutes=2)
    await env.drive()
    assert (await env.conditions())["Ready"] == ("True", "AllReady")


async def test_foreign_service_is_reported_and_left_alone(env: KeystoneHarness) -> None:
    service: JsonObject = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "keystone"},
        "spec": {"ports": [{"port": 80}], "selector": {"app": "theirs"}},
    }
    await env.put(SERVICE, service)
    await env.drive()
    assert (await env.conditions())["DeploymentReady"] == ("False", "ForeignObject")
    live = await env.client.get(SERVICE, env.key)
    assert live["spec"]["selector"] == {"app": "theirs"}


async def test_fernet_keys_rotate_on_schedule_without_a_rollout(env: KeystoneHarness) -> None:
    await env.drive()
    before = await secret_data(env, "keystone-fernet-keys")
    template = (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"]
    old = {"annotations": {repository.ROTATED_AT: "2026-01-01T00:00:00Z"}}
    await env.client.patch(SECRET, Key(env.namespace, "keystone-fernet-keys"), {"metadata": old})
    await env.drive()
    after = await secret_data(env, "keystone-fernet-keys")
    assert (after["1"], after["2"]) == (before["1"], before["0"])
    assert sorted(after) == ["0", "1", "2"]
    assert (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"] == template
    assert (await env.conditions())["FernetKeysReady"] == ("True", "FernetKeysRotated")
    assert "FernetKeysRotated" in [event.reason for event in env.events]
    names = [s["metadata"]["name"] for s in (await env.client.list(SECRET, env.namespace)).items]
    assert "keystone-fernet-keys-rotation" not in names


async def test_credential_keys_rotate_only_after_migration(env: KeystoneHarness) -> None:
    await env.drive()
    before = await secret_data(env, "keystone-credential-keys")
    old = {"annotations": {repository.ROTATED_AT: "2026-01-01T00:00:00Z"}}
    await env.client.patch(SECRET, Key(env.namespace, "keystone-credential-keys"), {"metadata": old})
    env.jobs_fail = True
    await env.drive()
    assert await secret_data(env, "keystone-credential-keys") == before
    assert (await env.conditions())["CredentialKeysReady"] == ("False", "CredentialMigrationFailed")
    env.jobs_fail, env.later = False, timedelta(minutes=2)
    await env.drive()
    after = await secret_data(env, "keystone-credential-keys")
    assert (after["1"], after["2"]) == (before["1"], before["0"])
    jobs = [j["metadata"]["name"] for j in (await env.client.list(JOB, env.namespace)).items]
    assert "keystone-credential-migrate" not in jobs


async def test_deleted_token_keys_are_regenerated_with_a_warning(env: KeystoneHarness) -> None:
    await env.drive()
    await env.client.delete(SECRET, Key(env.namespace, "keystone-fernet-keys"))
    await env.drive()
    assert [event.reason for event in env.events if event.type == "Warning"] == ["FernetKeysLost"]
    assert (await env.conditions())["Ready"][0] == "True"


@pytest.mark.parametrize("has_pods", [True, False])
async def test_lost_credential_keys_are_replaced_only_on_request(env: KeystoneHarness, has_pods: bool) -> None:
    await env.drive()
    key = Key(env.namespace, "keystone-credential-keys")

    for _ in range(2):  # the annotation that is left from the first loss does not cover the second
        await env.client.delete(SECRET, key)
        if not has_pods:
            await env.client.delete(DEPLOYMENT, env.key)
        await env.drive()

        assert (await env.conditions())["CredentialKeysReady"] == ("False", "CredentialKeysLost")
        with pytest.raises(NotFound):
            await env.client.get(SECRET, key)

        annotations = {FORCE_ROLLOUT: held_change_of(await env.keystone()).revision}
        await env.client.patch(KIND.resource, env.key, {"metadata": {"annotations": annotations}})
        await env.drive()
        assert (await env.conditions())["Ready"][0] == "True"


async def test_placeholder_does_not_become_the_administrators_password(env: KeystoneHarness) -> None:
    unfilled = {"stringData": {"password": placeholder("a password")}}
    await env.client.patch(SECRET, Key(env.namespace, "keystone-admin"), unfilled)
    await env.drive()

    assert (await env.conditions())["BootstrapReady"] == ("False", "AdminSecretInvalid")
    with pytest.raises(NotFound):
        await env.client.get(JOB, Key(env.namespace, "keystone-bootstrap"))


async def public_url_in_catalog(env: KeystoneHarness, address: str | None) -> str:
    env.published = {(env.key, ""): address} if address else {}
    await env.drive()
    job = await env.client.get(JOB, Key(env.namespace, "keystone-bootstrap"))
    return re.search(r"--bootstrap-public-url=([^']+)", str(job))[1]


async def test_catalog_follows_the_published_port_unless_a_url_is_declared(env: KeystoneHarness) -> None:
    assert await public_url_in_catalog(env, "0.0.0.0:5000") == "http://127.0.0.1:5000/v3"
    assert await public_url_in_catalog(env, "127.0.0.1:5001") == "http://127.0.0.1:5001/v3"

    declared = "https://keystone.test/v3"
    await env.client.patch(KIND.resource, env.key, {"spec": {"bootstrap": {"publicEndpoint": declared}}})
    assert await public_url_in_catalog(env, "127.0.0.1:5001") == declared


async def test_catalog_in_use_keeps_the_services_name(env: KeystoneHarness) -> None:
    before = await public_url_in_catalog(env, None)
    assert await public_url_in_catalog(env, "127.0.0.1:5000") == before


@pytest.mark.parametrize("text", ["yesterday", "2026-01-01", "0001-01-01T00:00:00+10:00"])
async def test_unreadable_rotation_time_does_not_block_the_reconcile(env: KeystoneHarness, text: str) -> None:
    await env.drive()
    noted = {"metadata": {"annotations": {repository.ROTATED_AT: text}}}
    await env.client.patch(SECRET, Key(env.namespace, "keystone-fernet-keys"), noted)
    await attach(env)
    await env.drive()
    assert await domains_secret(env) is not None


async def test_new_database_reruns_bootstrap(env: KeystoneHarness) -> None:
    await env.drive()
    key = Key(env.namespace, "keystone-bootstrap")
    before = await env.client.get(JOB, key)
    await env.client.patch(KIND.resource, env.key, {"spec": {"database": {"port": 3307}}})
    await env.drive()
    assert (await env.client.get(JOB, key))["metadata"]["uid"] != before["metadata"]["uid"]


async def test_api_is_not_ready_without_a_ready_replica(env: KeystoneHarness) -> None:
    await env.drive()
    env.pods_ready = False
    waiting = {"name": "keystone", "state": {"waiting": {"reason": "ImagePullBackOff", "message": "no such image"}}}
    pod = {
        "metadata": {"name": "keystone-1", "labels": PROFILE.selector("keystone", "api")},
        "spec": {"containers": [{"name": "keystone", "image": "keystone"}]},
        "status": {"containerStatuses": [waiting]},
    }
    await env.put(POD, pod)
    for ready, expected in ((0, ("False", "NoReplicaReady")), (1, ("True", "APIHealthy"))):
        status = {"readyReplicas": ready, "availableReplicas": 0, "updatedReplicas": 0}
        await env.client.patch(DEPLOYMENT, env.key, {"status": status}, subresource="status")
        await env.drive()
        assert (await env.conditions())["KeystoneAPIReady"] == expected


async def test_corrupt_keys_are_reported_and_not_replaced(env: KeystoneHarness) -> None:
    """They may be the only copy."""
    await env.drive()
    await change_secret(env, "keystone-fernet-keys", {"1": "mangled"})
    before = await secret_data(env, "keystone-fernet-keys")
    await env.drive()
    assert (await env.conditions())["FernetKeysReady"] == ("False", "FernetKeysInvalid")
    assert await secret_data(env, "keystone-fernet-keys") == before


@pytest.mark.case("P5")
@pytest.mark.timeout(400)
async def test_every_crash_point_of_attach_converges(tmp_path: Path) -> None:
    writes = await every_crash_point(
        harness_factory(tmp_path, _with_backend), KeystoneHarness.drive, KeystoneHarness.state
    )
    assert writes > 15


@pytest.mark.case("P5")
@pytest.mark.timeout(400)
async def test_every_crash_point_of_detach_converges(tmp_path: Path) -> None:
    writes = await every_crash_point(
        harness_factory(tmp_path, _detaching), KeystoneHarness.drive, KeystoneHarness.state
    )
    assert writes >= 4


@pytest.mark.case("P5")
@pytest.mark.timeout(400)
async def test_every_crash_point_of_both_rotations_converges(tmp_path: Path) -> None:
    writes = await every_crash_point(harness_factory(tmp_path, _rotating), KeystoneHarness.drive, KeystoneHarness.state)
    assert writes >= 8


@contextlib.asynccontextmanager
async def _with_backend(client: Client) -> AsyncIterator[KeystoneHarness]:
    async with keystone_harness(client, next(_NAMES)) as found:
        await attach(found)
        yield found


@contextlib.asynccontextmanager
async def _detaching(client: Client) -> AsyncIterator[KeystoneHarness]:
    async with _with_backend(client) as found:
        await found.drive()
        await client.delete(BACKEND.resource, Key(found.namespace, "acme"))
        yield found


@contextlib.asynccontextmanager
async def _rotating(client: Client) -> AsyncIterator[KeystoneHarness]:
    async with keystone_harness(client, next(_NAMES)) as found:
        await found.drive()
        for name in ("fernet", "credential"):
            old = {"annotations": {repository.ROTATED_AT: "2026-01-01T00:00:00Z"}}
            await client.patch(SECRET, Key(found.namespace, f"keystone-{name}-keys"), {"metadata": old})
        yield found


@pytest.mark.case("B80")
async def test_nothing_is_created_in_a_terminating_namespace(client: Client) -> None:
    async with keystone_harness(client, next(_NAMES), finalizers=["acme.test/hold"]) as env:
        await client.delete(NAMESPACES, Key("", env.namespace))

        # Reconcile only once, because each reconcile repeats the refused write until the namespace is emptied.
        controller = build_controller()
        async with cached_context(client, [controller]) as ctx:
            await Reconciler(controller, ctx, lambda _ref, _event: None)(env.key)

        for rt in OWNED:
            manifest = [i["metadata"]["name"] for i in (await client.list(rt, env.namespace)).items]
            assert not [
                name
                for name in manifest
                if name.startswith("keystone-") and name not in ("keystone-admin", "keystone-db")
            ]


@pytest.mark.case("B78")
async def test_terminating_keystone_does_not_recreate_children(env: KeystoneHarness) -> None:
    await env.drive()
    await env.client.patch(KIND.resource, env.key, {"metadata": {"finalizers": ["acme.test/hold"]}})
    await env.client.delete(KIND.resource, env.key)
    await env.client.delete(SERVICE, env.key)
    await env.drive()
    assert (await env.keystone())["metadata"]["finalizers"] == ["acme.test/hold"]
    with pytest.raises(NotFound):
        await env.client.get(SERVICE, env.key)


async def force(env: KeystoneHarness) -> None:
    annotations = {FORCE_ROLLOUT: (await env.keystone())["status"]["heldChange"]["revision"]}
    await env.client.patch(KIND.resource, env.key, {"metadata": {"annotations": annotations}})
    await env.drive()


async def test_lost_restrictions_are_kept_while_other_edits_apply(env: KeystoneHarness) -> None:
    async def mounted() -> str:
        volumes = (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"]["spec"]["volumes"]
        name = next(item["configMap"]["name"] for item in volumes if item["name"] == "config")
        return str((await env.client.get(CONFIG_MAP, env.key._replace(name=name)))["data"])

    options = {"security_compliance": {"lockout_failure_attempts": "3"}}
    rules = {"identity:list_regions": "role:auditor"}
    await env.client.patch(
        KIND.resource, env.key, {"spec": {"extraConfig": options, "policyOverrides": {"rules": rules}}}
    )
    await env.drive()

    rules = {"identity:list_regions": None, "identity:get_region": "role:other"}
    await env.client.patch(KIND.resource, env.key, {"spec": {"extraConfig": None, "policyOverrides": {"rules": rules}}})
    await env.drive()
    texts = ("lockout_failure_attempts", "role:auditor", "role:other")
    assert [text in await mounted() for text in texts] == [True, True, True]
    assert (await env.conditions())["Ready"][0] == "False"

    await force(env)
    assert [text in await mounted() for text in texts] == [False, False, True]


async def test_network_policy_is_removed_only_when_forced(env: KeystoneHarness) -> None:
    await env.client.patch(KIND.resource, env.key, {"spec": {"networkPolicy": {"ingress": [{"podSelector": {}}]}}})
    await env.drive()
    assert (await env.conditions())["NetworkPolicyReady"] == ("True", "NetworkPolicyReady")
    await env.client.patch(KIND.resource, env.key, {"spec": {"networkPolicy": None}})
    await env.drive()
    assert (await env.conditions())["NetworkPolicyReady"] == ("False", "ChangeHeldBack")
    assert (await env.client.list(NETWORK_POLICY, env.namespace)).items

    await force(env)
    assert (await env.client.list(NETWORK_POLICY, env.namespace)).items == ()
    assert (await env.conditions())["NetworkPolicyReady"] == ("True", "NetworkPolicyNotRequired")


async def test_new_tls_backend_does_not_evict_a_served_one(env: KeystoneHarness) -> None:
    for name, url in (("corp", "ldap://x,ldaps://y"), ("acme", "ldaps://z")):
        backend = given.backend({"name": name})
        backend["spec"]["ldap"]["url"] = url
        await env.put(BACKEND.resource, backend)
        await env.drive()
    assert list(await secret_data(env, await domains_secret(env) or "")) == ["keystone.corp.conf"]
    assert any("backend corp is already in use" in event.message for event in env.events)


async def test_backend_is_listed_as_skipped_until_it_is_fixed(env: KeystoneHarness) -> None:
    await attach(env, name="waiting", domain="waiting", ready=False)
    await attach(env, name="broken", domain="broken", bind="nowhere")
    await env.drive()
    [skipped] = (await env.keystone())["status"]["skippedBackends"]
    assert (skipped["name"], skipped["observedGeneration"]) == ("broken", 1)
    assert "nowhere" in skipped["message"]
    await env.put(SECRET, given.secret("nowhere", {"username": "cn=reader", "password": "found"}))
    await env.drive()
    assert "skippedBackends" not in (await env.keystone())["status"]


async def test_long_causes_fit_into_the_status(env: KeystoneHarness) -> None:
    """A condition's message holds 32,768 characters, and a backslash is quoted as two."""
    await attach(env, url="ldaps://x")
    for number in range(16):
        backend = given.backend({"name": f"long-{number}", "url": "ldaps://y"})
        backend["spec"]["extraOptions"] = {"tls_cacertdir": "/" + "\\" * 1020 + "x"}
        await env.put(BACKEND.resource, backend)
    await env.drive()
    assert len((await env.keystone())["status"]["skippedBackends"]) == 16
