"""The fields that rely on other operators' APIs, and taking over from the C5C3 operator."""

import base64
from datetime import timedelta

import pytest
from tests.crashpoints import Fence, every_crash_point
from tests.e2e.cloud import Cloud, condition
from tests.keystone.service import given
from tests.keystone.service import optional_apis as apis
from tests.keystone.service.harness import api_server, established, harness_factory, keystone_harness
from tests.real.kubernetes import kubernetes

from moorage.core.meta import Key, owner_reference, ref_of
from moorage.core.secret_data import secret_data
from moorage.keystone.service.admission import ADMISSION
from moorage.keystone.service.manifests import children as manifests
from moorage.keystone.service.rules.takeover import FINALIZERS
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import CRDS
from moorage.openstack.external import kinds
from moorage.openstack.kinds import CRON_JOB, DEPLOYMENT, JOB, NETWORK_POLICY, PDB, SECRET, SERVICE
from moorage.runtime.manifests.offline import lint

MANAGED = {
    "clusterRef": {"name": "db"},
    "database": "identity",
    "secretRef": {"name": "keystone-db", "key": "password"},
}
CLIENT = {"name": "keystone-db-client"}
ON_A_SERVER = {"database": {"host": "db", "database": "keystone", "secretRef": {"name": "keystone-db"}}}
OPTIONAL = {
    "secretStoreRef": {"kind": "SecretStore", "name": "store"},
    "gateway": {"parentRef": {"name": "public", "namespace": "gateways"}, "hostname": "keystone.example.com"},
    "autoscaling": {"minReplicas": 2, "maxReplicas": 9, "targetCPUUtilization": 80},
}
EVERYTHING = {
    "database": {**MANAGED, "tls": {"mode": "verify-full", "caBundleSecretRef": CLIENT, "clientCertSecretRef": CLIENT}},
    "cache": {"clusterRef": {"name": "cache"}},
    "networkPolicy": {"ingress": [{"podSelector": {}}]},
    **OPTIONAL,
}
ROTATION = {"passwordRotation": {"enabled": True, "passwordLength": 40}}


@pytest.fixture
async def client(tmp_path):
    async with api_server(tmp_path) as opened:
        yield opened


@pytest.fixture(scope="module")
def real_server(tmp_path_factory):
    with kubernetes(tmp_path_factory.mktemp("kubernetes")) as server:
        yield server


@pytest.fixture
async def real_client(real_server):
    async with Client(load_kubeconfig(real_server.kubeconfig)) as opened:
        for kind in (KIND, BACKEND):
            await opened.apply(CRDS, kind.crd())
            await established(opened, kind)
        yield opened


async def child(env, kind, name="keystone"):
    return await env.client.get(kind, Key(env.namespace, name))


async def edit(env, **spec):
    await env.client.patch(KIND.resource, env.key, {"spec": spec})
    await env.drive()


async def writes(env):
    fence = Fence()
    await env.drive(fence)
    return fence.writes


async def test_the_budget_of_an_earlier_release_is_updated_without_a_rollout(client, monkeypatch):
    def without_policy(keystone, build=manifests.disruption_budget):
        budget = build(keystone)
        del budget["spec"]["unhealthyPodEvictionPolicy"]
        return budget

    async with keystone_harness(client, "budget", spec=ON_A_SERVER) as env:
        with monkeypatch.context() as earlier:
            earlier.setattr(manifests, "disruption_budget", without_policy)
            await env.drive()
        assert "unhealthyPodEvictionPolicy" not in (await child(env, PDB))["spec"]
        deployment = await child(env, DEPLOYMENT)

        await env.drive()
        assert (await child(env, PDB))["spec"]["unhealthyPodEvictionPolicy"] == "AlwaysAllow"

        await edit(env, podDisruptionBudget={"maxUnavailable": "34%"})
        spec = (await child(env, PDB))["spec"]
        assert spec["maxUnavailable"] == "34%"
        assert "minAvailable" not in spec
        assert (await child(env, DEPLOYMENT))["spec"] == deployment["spec"]


@pytest.mark.parametrize(
    ("spec", "type_", "reason", "crd"),
    [
        ({"database": MANAGED}, "DatabaseReady", "CRDNotInstalled", "mariadbs.k8s.mariadb.com"),
        ({"cache": EVERYTHING["cache"]}, "CacheReady", "CRDNotInstalled", "memcacheds.memcached.c5c3.io"),
        (
            {"secretStoreRef": {"name": "s"}},
            "SecretsReady",
            "CRDNotInstalled",
            "clustersecretstores.external-secrets.io",
        ),
        ({"gateway": OPTIONAL["gateway"]}, "HTTPRouteReady", "GatewayAPINotInstalled", "httproutes.gateway"),
        (
            {**ON_A_SERVER, "autoscaling": OPTIONAL["autoscaling"]},
            "HPAReady",
            "CRDNotInstalled",
            "horizontalpodautoscalers",
        ),
    ],
)
async def test_a_missing_api_is_named_and_only_the_database_blocks_the_pods(client, spec, type_, reason, crd):
    async with keystone_harness(client, "missing", spec=spec) as env:
        await env.drive()
        assert (await env.conditions())[type_] == ("False", reason)
        assert crd in condition(await env.keystone(), "Ready")[2]
        deployments = (await client.list(DEPLOYMENT, "missing")).items
        assert [item["spec"]["replicas"] for item in deployments] == (
            [] if type_ == "DatabaseReady" else [3 if "database" in spec else 1]
        )


async def every_feature(env, autoscales):
    client, key = env.client, env.key
    await apis.install(client)
    await env.drive()
    assert (await env.conditions())["DatabaseReady"] == ("False", "ClusterNotReady")
    await apis.provide(client, kinds.MARIADB, key._replace(name="db"), port=3307, replication={"enabled": True})
    await apis.provide(client, kinds.MEMCACHED, key._replace(name="cache"), "Available")
    await apis.provide(client, kinds.SECRET_STORE, key._replace(name="store"))
    await env.drive()
    assert (await env.conditions())["DatabaseReady"] == ("False", "WaitingForDatabase")
    assert (await env.conditions())["DatabaseTLSReady"] == ("False", "CertificatePending")
    assert (await client.list(JOB, env.namespace)).items == ()
    await env.put(SECRET, given.secret(CLIENT["name"], dict.fromkeys(("ca.crt", "tls.crt", "tls.key"), "PEM")))
    for _ in range(2):
        await apis.make_children_ready(client, env.namespace)
        await env.drive()
    unmet = {type_ for type_, (status, _) in (await env.conditions()).items() if status != "True"}
    assert unmet == (set() if autoscales else {"HPAReady", "Ready"})
    assert await writes(env) == 0

    url = secret_data(await child(env, SECRET, "keystone-db-connection"))["connection"].decode()
    account = (await child(env, kinds.USER))["spec"]["name"]
    assert url.startswith(f"mysql+pymysql://{account}:p%40ss%2Fw%3Ard@db-primary.{env.namespace}.svc:3307/identity?")
    assert (await child(env, kinds.DATABASE))["spec"]["cleanupPolicy"] == "Skip"
    assert (await env.keystone())["status"]["endpoint"] == "https://keystone.example.com/v3"
    policy = (await child(env, NETWORK_POLICY))["spec"]
    assert "gateways" in str(policy["ingress"])
    assert {3307, 11211} <= {port["port"] for port in policy["egress"][1]["ports"]}

    await apis.report(
        client, kinds.SECRET_STORE, key._replace(name="store"), apis.condition("Ready", "False", "sealed")
    )
    await apis.report(client, kinds.HTTP_ROUTE, key, apis.condition("Accepted", "False", "no listener"))
    await edit(env, logging={"debug": True})
    found = await env.conditions()
    assert (found["SecretsReady"][1], found["HTTPRouteReady"][1]) == ("SecretStoreNotReady", "HTTPRouteNotAccepted")
    assert (await child(env, DEPLOYMENT))["metadata"]["generation"] == 2, "neither outage may hold back a change"

    await edit(env, **dict.fromkeys(OPTIONAL))
    for kind in (kinds.HTTP_ROUTE, kinds.PUSH_SECRET, *([kinds.HPA] if autoscales else [])):
        assert (await client.list(kind, env.namespace)).items == ()
    assert not {"HTTPRouteReady", "HPAReady", "KeyBackupReady"} & set(await env.conditions())
    assert (await env.conditions())["Ready"] == ("True", "AllReady")


@pytest.mark.slow
async def test_every_feature_on_the_embedded_server(client):
    async with keystone_harness(client, "features", spec=EVERYTHING) as env:
        await every_feature(env, autoscales=False)


@pytest.mark.conformance
async def test_every_feature_on_kube_apiserver(real_client):
    async with keystone_harness(real_client, "features", spec=EVERYTHING) as env:
        await every_feature(env, autoscales=True)


@pytest.mark.conformance
async def test_autoscaling_neither_resets_nor_fights_over_the_replicas(real_client):
    async with keystone_harness(real_client, "scaled", spec=ON_A_SERVER) as env:
        await env.drive()
        await edit(env, autoscaling=OPTIONAL["autoscaling"])
        assert (await child(env, DEPLOYMENT))["spec"]["replicas"] == 3
        await env.client.patch(DEPLOYMENT, env.key, {"spec": {"replicas": 7}}, subresource="scale")
        await edit(env, logging={"debug": True})
        assert (await child(env, DEPLOYMENT))["spec"]["replicas"] == 7
        assert (await env.conditions())["Ready"] == ("True", "AllReady")
        await edit(env, autoscaling=None)
        assert (await child(env, DEPLOYMENT))["spec"]["replicas"] == 3


async def admin_password(env):
    return secret_data(await child(env, SECRET, "keystone-admin"))["password"]


@pytest.mark.slow
async def test_the_password_rotates_once_when_due_and_is_bootstrapped(client):
    async with keystone_harness(client, "rotated", spec=ROTATION) as env:
        await env.drive()
        assert await admin_password(env) == b"s3cret-admin"
        job = (await child(env, JOB, "keystone-bootstrap"))["metadata"]["uid"]
        env.later = timedelta(days=32)
        await edit(env, passwordRotation={"suspend": True})
        assert await admin_password(env) == b"s3cret-admin"
        await edit(env, passwordRotation={"suspend": False})
        password = await admin_password(env)
        assert len(password) == 40
        assert secret_data(await child(env, SECRET, "keystone-bootstrap"))["password"] == password
        assert (await child(env, JOB, "keystone-bootstrap"))["metadata"]["uid"] != job
        assert await writes(env) == 0
        assert password.decode() not in str((await env.keystone(), env.events))


@pytest.mark.slow
async def test_a_crash_during_a_password_rotation_converges(tmp_path):
    suspended = {"fernet": {"suspend": True}, "credentialKeys": {"suspend": True}}
    fresh = harness_factory(
        tmp_path, lambda client: keystone_harness(client, "crashing", spec={**ROTATION, **suspended})
    )

    async def drive(env, fence):
        if not (await env.conditions()).get("Ready"):
            await env.drive()
        env.later = timedelta(days=32)
        await env.drive(fence)

    async def state(env):
        password = await admin_password(env)
        return (
            len(password),
            secret_data(await child(env, SECRET, "keystone-bootstrap"))["password"] == password,
            await env.conditions(),
        )

    assert await every_crash_point(fresh, drive, state) >= 4


@pytest.mark.slow
async def test_a_synced_password_is_rotated_through_its_store(client):
    await apis.install(client, [kinds.PUSH_SECRET])
    async with keystone_harness(client, "synced", spec=ROTATION) as env:
        managed = {"metadata": {"labels": {"reconcile.external-secrets.io/managed": "true"}}}
        await client.patch(SECRET, Key("synced", "keystone-admin"), managed)
        await env.drive()
        assert (await client.list(kinds.PUSH_SECRET, "synced")).items == (), "an empty password must not be pushed"
        env.later = timedelta(days=32)
        await env.drive()
        assert await admin_password(env) == b"s3cret-admin"
        push = (await child(env, kinds.PUSH_SECRET, "keystone-admin-password-backup"))["spec"]
        assert push["data"][0]["match"]["remoteRef"] == {
            "remoteKey": "bootstrap/synced/keystone/admin",
            "property": "password",
        }
        assert len(secret_data(await child(env, SECRET, push["selector"]["secret"]["name"]))["password"]) == 40

        first = await child(env, kinds.PUSH_SECRET, "keystone-admin-password-backup")
        env.later = timedelta(days=64)
        await env.drive()
        second = await child(env, kinds.PUSH_SECRET, "keystone-admin-password-backup")
        assert first["metadata"]["annotations"] != second["metadata"]["annotations"], "only a change pushes at once"

        await edit(env, passwordRotation={"enabled": False})
        assert (await client.list(kinds.PUSH_SECRET, "synced")).items == ()
        assert "keystone-admin-password-next" not in (await env.state())["Secret"]


@pytest.mark.slow
async def test_a_rotation_is_unfinished_until_the_password_returns_from_its_store(client):
    async def rotation(**later):
        env.later = timedelta(days=32, **later)
        await env.drive()
        return (await env.conditions())["PasswordRotationReady"]

    await apis.install(client, [kinds.PUSH_SECRET])
    async with keystone_harness(client, "synced", spec=ROTATION) as env:
        admin = Key("synced", "keystone-admin")
        await client.patch(SECRET, admin, {"metadata": {"labels": {"reconcile.external-secrets.io/managed": "true"}}})
        await env.drive()
        assert await rotation() == ("False", "PushSecretNotSynced")

        await apis.push_secrets(client, "synced")
        assert await rotation(hours=1) == ("True", "PasswordRotationPending")
        assert await rotation(hours=3) == ("False", "PasswordNotRotated")
        assert "bootstrap/synced/keystone/admin" in condition(await env.keystone(), "Ready")[2]

        staged = await child(env, SECRET, "keystone-admin-password-next")
        password = secret_data(staged)["password"]
        assert password.decode() not in str((await env.keystone(), env.events))

        await client.patch(SECRET, admin, {"data": staged["data"]})
        assert await rotation(hours=3) == ("True", "PasswordRotationConfigured")
        assert secret_data(await child(env, SECRET, "keystone-bootstrap"))["password"] == password

        env.later = timedelta(days=64)
        await env.drive()
        assert (await env.conditions())["PasswordRotationReady"] == ("False", "PushSecretNotSynced")


async def take_over(env):
    """Start from the children that the C5C3 operator's reference describes."""
    labels = {"app.kubernetes.io/name": "keystone", "app.kubernetes.io/instance": "keystone"}
    owner = {"namespace": env.namespace, "ownerReferences": [owner_reference(ref_of(await env.keystone()))]}
    container = {
        "name": "keystone",
        "image": "old",
        "args": ["--old"],
        "ports": [{"name": "keystone", "containerPort": 5000}],
    }
    container["readinessProbe"] = {"exec": {"command": ["true"]}}
    template = {
        "metadata": {"labels": {**labels, "app.kubernetes.io/component": "api"}},
        "spec": {"containers": [container]},
    }
    job = {"spec": {"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "job", "image": "old"}]}}}}
    keys = {str(index): base64.b64encode(base64.urlsafe_b64encode(bytes([index]) * 32)).decode() for index in range(3)}
    children = [
        (DEPLOYMENT, "keystone", {"spec": {"selector": {"matchLabels": labels}, "template": template}}),
        (SERVICE, "keystone", {"spec": {"selector": labels, "ports": [{"port": 5000, "targetPort": 5000}]}}),
        (CRON_JOB, "keystone-trust-flush", {"spec": {"schedule": "0 * * * *", "jobTemplate": job}}),
        (CRON_JOB, "keystone-fernet-rotate", {"spec": {"schedule": "0 0 * * 0", "jobTemplate": job}}),
        (SECRET, "keystone-fernet-keys", {"data": keys}),
        (SECRET, "keystone-credential-keys", {"data": keys}),
        (SECRET, "keystone-fernet-keys-rotation", {}),
    ]
    for kind, name, body in children:
        await env.client.apply(kind, {"metadata": {"name": name, **owner}, **body}, field_manager="keystone-operator")
    uid = (await child(env, DEPLOYMENT))["metadata"]["uid"]

    env.pods_ready = False
    await env.drive()
    deployment = await child(env, DEPLOYMENT)
    [container] = deployment["spec"]["template"]["spec"]["containers"]
    assert (deployment["metadata"]["uid"], "args" in container, "exec" in container["readinessProbe"]) == (
        uid,
        False,
        False,
    )
    assert (await child(env, SERVICE))["spec"]["ports"][0]["targetPort"] == 5000, "the old pods must stay reachable"
    env.pods_ready = True
    await env.drive()
    assert (await env.conditions())["Ready"] == ("True", "AllReady")
    assert (await child(env, SERVICE))["spec"]["ports"][0]["targetPort"] == "public"
    assert (await child(env, SECRET, "keystone-fernet-keys"))["data"] == keys
    [cron_job] = (await env.client.list(CRON_JOB, env.namespace)).items
    assert len(cron_job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]) == 1
    assert await writes(env) == 0
    await env.client.delete(KIND.resource, env.key)
    await env.drive()
    await Cloud(env.client, env.namespace).gone(KIND.resource, "keystone", limit=30)


@pytest.mark.slow
async def test_the_other_operators_children_are_taken_over_in_place(client):
    async with keystone_harness(client, "inherited", finalizers=FINALIZERS, spec=ON_A_SERVER) as env:
        await take_over(env)


@pytest.mark.conformance
async def test_the_takeover_on_kube_apiserver(real_client):
    async with keystone_harness(real_client, "inherited", finalizers=FINALIZERS, spec=ON_A_SERVER) as env:
        await take_over(env)


def findings(**spec):
    base = {
        "image": {"repository": "keystone", "tag": "2026.2"},
        "bootstrap": {"adminPasswordSecretRef": {"name": "a"}},
    }
    obj = {"apiVersion": KIND.resource.api_version, "kind": "Keystone", "metadata": {"name": "keystone"}}
    result = lint([("", 0, {**obj, "spec": {**base, **ON_A_SERVER, **spec}})], (), [ADMISSION])
    return [(item.severity, item.message.partition(":")[0]) for item in result.findings], result.admitted


def test_zero_values_and_cron_descriptors_are_accepted_as_the_other_operator_does():
    found, [admitted] = findings(
        deployment={"replicas": 0, "priorityClassName": ""},
        cache={"backend": "", "clusterRef": {"name": "cache"}, "servers": []},
        fernet={"maxActiveKeys": 0, "rotationSchedule": "@weekly"},
    )
    replaced = ("cache.backend", "cache.servers", "deployment.replicas", "fernet.maxActiveKeys")
    assert sorted(found) == [("warning", f"spec.{path}") for path in replaced]
    assert admitted["spec"]["deployment"]["priorityClassName"] == ""
    assert (admitted["spec"]["deployment"]["replicas"], admitted["spec"]["fernet"]["maxActiveKeys"]) == (3, 3)


@pytest.mark.parametrize(
    ("tag", "expected"),
    [
        ("30.0.0", [("error", "spec.extraConfig[token]")]),
        ("2026.2", [("error", "spec.extraConfig[token]")]),
        ("2024.2", [("warning", "spec.image.tag"), ("warning", "spec.extraConfig"), ("warning", "spec.extraConfig")]),
        (
            "26.0.1-r1",
            [("warning", "spec.image.tag"), ("warning", "spec.extraConfig"), ("warning", "spec.extraConfig")],
        ),
    ],
)
def test_the_version_is_read_from_either_style_of_tag(tag, expected):
    assert (
        findings(image={"repository": "keystone", "tag": tag}, extraConfig={"token": {"expiraton": "1"}})[0] == expected
    )


@pytest.mark.slow
async def test_jobs_and_vertical_autoscaling_apply(client):
    await apis.install(client, [kinds.VPA])
    spec = {"jobs": {"priorityClassName": "low"}, "deployment": {"verticalAutoscaling": {"updateMode": "Off"}}}
    async with keystone_harness(client, "sized", spec=spec) as env:
        await env.drive()
        assert (await env.conditions())["VPAReady"] == ("True", "VPAReady")
        assert (await child(env, kinds.VPA))["spec"]["targetRef"]["name"] == "keystone"
        assert (await child(env, JOB, "keystone-db-sync"))["spec"]["template"]["spec"]["priorityClassName"] == "low"
        assert await writes(env) == 0
        await edit(env, deployment=None)
        assert (await client.list(kinds.VPA, "sized")).items == ()
