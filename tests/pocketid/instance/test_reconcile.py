"""The instance controller deploys and repairs a server, on the embedded API server with a fake Pocket-ID as its pod."""

import asyncio
import base64

import pytest
from tests.argocd import UNGUARD, is_prunable
from tests.keystone.service import optional_apis as apis

from moorage.core.meta import Key
from moorage.core.outcome import Done, Failed, Stalled, Waiting
from moorage.kube.client import PatchType
from moorage.kube.resources import DEPLOYMENTS, NAMESPACES, PODS, PVCS, SECRETS, SERVICES
from moorage.pocketid.instance.workload.children import HTTP_ROUTES
from moorage.pocketid.types.instance import KEY_HASH, KIND, SETTINGS_HASH

from .harness import KEY, NAME, Harness

ENCRYPTION_SECRET = f"{NAME}-held-encryption-key"
API = f"{NAME}-static-api-key"
SETTINGS = f"{NAME}-settings"
DATA = f"{NAME}-data"


@pytest.mark.case("P1")
async def test_instance_becomes_ready_and_then_writes_nothing(env: Harness) -> None:
    await env.create()
    assert isinstance(await env.drive(), Done)
    assert await env.ready_status() == ("True/Ready", f"Pocket-ID 2.14.0 runs at http://{NAME}.pocket-id.svc:1411")
    assert await env.names() == {
        "Secret": sorted([ENCRYPTION_SECRET, API]),
        "PersistentVolumeClaim": [DATA],
        "Service": [NAME],
        "Deployment": [NAME],
    }
    status = await env.status()
    assert (status["version"], status["url"]) == ("2.14.0", f"http://{NAME}.pocket-id.svc:1411")
    assert (status["staticApiKeySecretName"], status["encryptionKeySecretName"]) == (API, ENCRYPTION_SECRET)
    assert (await env.secret_data(ENCRYPTION_SECRET))["token"] == KEY
    assert len((await env.secret_data(API))["token"]) == 32
    assert env.starts == 1
    assert [event.reason for event in env.events].count("ServerDeployed") == 1
    assert await env.count_writes() == 0


async def test_argo_cd_cannot_prune_the_data(env: Harness) -> None:
    data = {PVCS: env.key._replace(name=DATA), SECRETS: env.key._replace(name=ENCRYPTION_SECRET)}
    await env.create()
    await env.drive()
    for kind, key in data.items():
        assert not is_prunable(await env.client.get(kind, key))
        await env.client.patch(kind, key, UNGUARD)

    await env.edit(databaseUrl={"valueFrom": {"secretKeyRef": {"name": "missing", "key": "url"}}})
    await env.drive()
    for kind, key in data.items():
        assert not is_prunable(await env.client.get(kind, key))


async def test_secret_values_appear_only_in_secrets(env: Harness) -> None:
    await env.set_secret("mail", password="mail-password\n")
    ref = {"secretKeyRef": {"name": "mail", "key": "password"}}
    await env.create(
        smtp={"host": "mail", "from": "id@example.org", "password": {"valueFrom": ref}},
        databaseUrl={"value": "postgres://id:db-password@db/id"},
    )
    await env.drive()
    assert env.pod_env["SMTP_PASSWORD"] == "mail-password"
    assert env.pod_env["DB_CONNECTION_STRING"] == "postgres://id:db-password@db/id"
    shown = str([await env.workload(), await env.status(), env.events])
    token = (await env.secret_data(API))["token"]
    assert [text for text in (KEY, token, "mail-password", "db-password") if text in shown] == []
    assert sorted(await env.secret_data(SETTINGS)) == ["DB_CONNECTION_STRING", "SMTP_PASSWORD"]


async def test_a_changed_secret_restarts_the_pod_once(env: Harness) -> None:
    await env.set_secret("mail", password="before")
    ref = {"secretKeyRef": {"name": "mail", "key": "password"}}
    await env.create(smtp={"host": "mail", "from": "id@example.org", "password": {"valueFrom": ref}})
    await env.drive()
    first = (await env.workload())["spec"]["template"]["metadata"]["annotations"]
    await env.set_secret("mail", password="after")
    await env.drive()
    second = (await env.workload())["spec"]["template"]["metadata"]["annotations"]
    assert (env.starts, env.pod_env["SMTP_PASSWORD"]) == (2, "after")
    assert first[KEY_HASH] == second[KEY_HASH]
    assert first[SETTINGS_HASH] != second[SETTINGS_HASH]
    assert await env.count_writes() == 0


async def test_changed_secret_in_env_restarts_the_pod_once(env: Harness) -> None:
    await env.set_secret("own", word="before")
    ref = {"secretKeyRef": {"name": "own", "key": "word"}}
    await env.create(env=[{"name": "OWN_WORD", "valueFrom": ref}])
    await env.drive()
    assert env.pod_env["OWN_WORD"] == "before"
    await env.set_secret("own", word="after")
    await env.drive()
    assert (env.starts, env.pod_env["OWN_WORD"]) == (2, "after")
    assert await env.count_writes() == 0


async def test_all_missing_secrets_are_reported_together(env: Harness) -> None:
    secret = {"valueFrom": {"secretKeyRef": {"name": "s3", "key": "id"}}}
    await env.create(
        s3={
            "bucket": "b",
            "accessKeyID": secret,
            "secretAccessKey": {"valueFrom": {"secretKeyRef": {"name": "s3", "key": "key"}}},
        }
    )
    assert isinstance(await env.drive(), Waiting)
    reason, message = await env.ready_status()
    assert reason == "False/SecretNotFound"
    assert 'spec.s3.accessKeyID.valueFrom: Secret "s3" does not exist; create it with key "id"' in message
    assert "spec.s3.secretAccessKey.valueFrom" in message
    assert (await env.names())["Deployment"] == []
    await env.set_secret("s3", id="me", key="mine")
    await env.drive()
    assert (await env.ready_status())[0] == "True/Ready"
    assert (env.pod_env["FILE_BACKEND"], env.pod_env["S3_ACCESS_KEY_ID"]) == ("s3", "me")


@pytest.mark.case("P3")
async def test_drift_is_repaired_and_foreign_additions_stay(env: Harness) -> None:
    await env.create()
    await env.drive()
    containers = [{"name": "pocket-id", "image": "evil:1"}]
    patch = {
        "spec": {"replicas": 3, "template": {"spec": {"containers": containers}}},
        "metadata": {"labels": {"theirs": "x"}},
    }
    await env.client.patch(DEPLOYMENTS, env.key, patch, type=PatchType.STRATEGIC)
    await env.client.delete(SERVICES, env.key)
    await env.client.patch(
        SECRETS,
        Key(env.namespace, ENCRYPTION_SECRET),
        {"metadata": {"labels": {"managed-by": "pocket-id-operator", "app.kubernetes.io/name": "pocket-id"}}},
    )
    await env.drive()
    live = await env.workload()
    assert (live["spec"]["replicas"], live["spec"]["template"]["spec"]["containers"][0]["image"]) == (
        1,
        "pocket-id:v2.14.0",
    )
    assert live["metadata"]["labels"]["theirs"] == "x"
    assert await env.get(SERVICES, NAME) is not None
    assert await env.count_writes() == 0


async def test_lost_or_short_api_key_is_regenerated(env: Harness) -> None:
    await env.create()
    await env.drive()
    before = (await env.secret_data(API))["token"]
    await env.client.delete(SECRETS, Key(env.namespace, API))
    await env.drive()
    after = (await env.secret_data(API))["token"]
    assert before != after
    assert (env.pod_env["STATIC_API_KEY"], env.starts) == (after, 2)
    short = base64.b64encode(b"short").decode()
    await env.client.patch(SECRETS, Key(env.namespace, API), {"data": {"token": short}})
    await env.drive()
    assert len((await env.secret_data(API))["token"]) == 32
    assert (await env.ready_status())[0] == "True/Ready"
    assert "APIKeyReplaced" in [event.reason for event in env.events]


async def test_upgrade_restarts_the_pod_and_emits_an_event(env: Harness) -> None:
    await env.create()
    await env.drive()
    env.pods_run = False
    await env.edit(image="pocket-id:v2.17.0")
    await env.drive()
    assert (await env.ready_status())[0] == "False/Progressing"
    env.pods_run = True
    await env.drive()
    assert await env.ready_status() == ("True/Ready", f"Pocket-ID 2.17.0 runs at http://{NAME}.pocket-id.svc:1411")
    assert [event.message for event in env.events if event.reason == "ServerUpgraded"] == [
        "Pocket-ID 2.17.0 replaced 2.14.0"
    ]


@pytest.mark.parametrize(
    ("image", "reason"),
    [
        ("pocket-id:v4.0.0", "UnsupportedVersion"),
        ("pocket-id:v2.13.1", "UnsupportedVersion"),
        ("pocket-id:v2.16.0", "DowngradeRefused"),
    ],
)
async def test_unsupported_or_older_image_is_not_rolled_out(env: Harness, image: str, reason: str) -> None:
    await env.create(image="pocket-id:v2.17.0")
    await env.drive()
    await env.edit(image=image)
    assert isinstance(await env.drive(), Stalled)
    status, message = await env.ready_status()
    assert status == f"False/{reason}"
    assert "spec.image" in message
    assert (await env.workload())["spec"]["template"]["spec"]["containers"][0]["image"] == "pocket-id:v2.17.0"
    if reason == "DowngradeRefused":
        await env.annotate(allow_downgrade="true")
        await env.drive()
        assert (await env.status())["version"] == "2.16.0"


async def test_volume_grows_but_does_not_shrink(env: Harness) -> None:
    await env.create()
    await env.drive()
    await env.edit(persistence={"size": "2Gi"})
    await env.drive()
    claim = await env.get(PVCS, DATA)
    assert claim is not None
    assert claim["spec"]["resources"]["requests"]["storage"] == "2Gi"
    await env.edit(persistence={"size": "1Gi"})
    await env.drive()
    reason, message = await env.ready_status()
    assert reason == "False/VolumeFixed"
    assert message.startswith("spec.persistence.size: a volume of 2Gi cannot shrink to 1Gi;")


async def test_existing_claim_is_awaited_and_not_modified(env: Harness) -> None:
    await env.create(persistence={"existingClaim": "mine"})
    await env.drive()
    assert (await env.ready_status())[0] == "False/VolumeClaimNotFound"
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "5Gi"}}}
    body = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "mine", "namespace": env.namespace},
        "spec": spec,
    }
    await env.client.create(PVCS, body)
    await env.drive()
    assert (await env.ready_status())[0] == "True/Ready"
    found = await env.get(PVCS, "mine")
    assert found is not None
    assert {"labels", "annotations", "ownerReferences"} & found["metadata"].keys() == set()


async def test_foreign_service_is_not_taken_over(env: Harness) -> None:
    body = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": NAME, "namespace": env.namespace},
        "spec": {"ports": [{"port": 80}]},
    }
    created = await env.client.create(SERVICES, body)
    await env.create()
    assert isinstance(await env.reconcile_once(), Failed)
    assert (await env.ready_status())[0] == "False/ForeignObject"
    found = await env.get(SERVICES, NAME)
    assert found is not None
    assert found["metadata"]["resourceVersion"] == created["metadata"]["resourceVersion"]
    await env.client.delete(SERVICES, env.key)
    await env.drive()
    assert (await env.ready_status())[0] == "True/Ready"


@pytest.mark.parametrize("name", [ENCRYPTION_SECRET, API])
async def test_foreign_secret_is_not_used_as_a_key(env: Harness, name: str) -> None:
    await env.set_secret(name, token="somebody-elses-secret")
    await env.create()
    await env.drive()
    reason, message = await env.ready_status()
    assert reason == "False/ForeignObject"
    assert f'Secret "{name}" exists and does not belong to this instance' in message
    assert await env.secret_data(name) == {"token": "somebody-elses-secret"}


async def test_statefulset_is_reported_as_unavailable_on_the_embedded_server(env: Harness) -> None:
    await env.create(deploymentType="StatefulSet")
    assert isinstance(await env.reconcile_once(), Failed)
    reason, message = await env.ready_status()
    assert reason == "False/DeploymentUnavailable"
    assert "deploymentType Deployment" in message


async def test_missing_gateway_api_blocks_only_the_route(env: Harness) -> None:
    await env.create()
    await env.drive()
    await env.edit(route={"enabled": True, "parentRefs": [{"name": "gateway"}]})
    assert isinstance(await env.reconcile_once(), Failed)
    assert (await env.ready_status())[0] == "False/RouteUnavailable"
    assert env.starts == 1
    await env.edit(route=None)
    await env.drive()
    assert (await env.ready_status())[0] == "True/Ready"


@pytest.mark.slow
async def test_refused_route_is_reported(env: Harness) -> None:
    await apis.install(env.client, [HTTP_ROUTES])
    await env.create(route={"enabled": True, "name": "id", "parentRefs": [{"name": "gateway"}]})
    await env.drive()

    for accepted in (False, True):
        condition = {"type": "Accepted", "status": str(accepted), "message": "the Gateway's verdict"}
        status = {"parents": [{"parentRef": {"name": "gateway"}, "conditions": [condition]}]}
        await env.client.patch(HTTP_ROUTES, Key(env.namespace, "id"), {"status": status}, subresource="status")
        await env.drive()

        ready, message = await env.ready_status()
        assert ready == "True/Ready"
        assert ("is not accepted: the Gateway's verdict" in message) is not accepted


async def test_image_defaults_to_the_operators_environment(env: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("POCKET_ID_IMAGE", raising=False)
    await env.create(image=None)
    await env.drive()
    assert (await env.ready_status())[0] == "False/ImageNotSet"
    monkeypatch.setenv("POCKET_ID_IMAGE", "pocket-id:v2.15.0")
    await env.drive()
    assert (await env.status())["version"] == "2.15.0"


async def test_rejected_api_key_is_reported(env: Harness) -> None:
    await env.create()
    await env.drive()
    env.fake.api_key = "another-key-of-sixteen-letters"
    await env.drive()
    assert (await env.ready_status())[0] == "False/APIClientError"


@pytest.mark.case("P2")
async def test_crashing_pod_is_reported_with_secrets_redacted(env: Harness) -> None:
    env.pods_run = False
    await env.create(databaseUrl={"value": "postgres://id:hunter2-hunter2@db/id"})
    await env.drive()
    words = "cannot connect to postgres://id:hunter2-hunter2@db/id: refused"
    ended = {"terminated": {"exitCode": 1, "reason": "Error", "message": f"starting\n{words}\n"}}
    state = {"name": "pocket-id", "image": "x", "imageID": "", "ready": False, "restartCount": 3, "lastState": ended}
    labels = {"app.kubernetes.io/name": "pocket-id", "app.kubernetes.io/instance": NAME}
    meta = {"name": "pod", "namespace": env.namespace, "labels": labels}
    spec = {"containers": [{"name": "pocket-id", "image": "x"}]}
    await env.client.create(PODS, {"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec})
    status = {"phase": "Running", "containerStatuses": [{**state, "state": {}}]}
    await env.client.patch(PODS, Key(env.namespace, "pod"), {"status": status}, subresource="status")
    await env.drive()
    reason, message = await env.ready_status()
    assert reason == "False/Progressing"
    assert "cannot connect to ***: refused" in message
    assert "hunter2" not in str([await env.status(), env.events])


async def test_nothing_is_recreated_in_a_terminating_namespace(env: Harness) -> None:
    await env.create()
    await env.drive()
    hold = {"metadata": {"finalizers": ["example.org/hold"]}}
    await env.client.patch(KIND.resource, env.key, hold)
    await env.client.delete(NAMESPACES, Key("", env.namespace))
    async with asyncio.timeout(60):
        while (await env.names())["Deployment"]:  # noqa: ASYNC110
            await asyncio.sleep(0.05)
    assert isinstance(await env.drive(), Done)
    assert (await env.names())["Deployment"] == []
    assert await env.ready_status() == (
        "False/Deleting",
        "deleting the deployed objects; the volume and the encryption key stay in the namespace for an instance of the same name",
    )
    await env.client.patch(KIND.resource, env.key, {"metadata": {"finalizers": None}})
