"""A restored machine writes to no outside system until it is resumed. tests/e2e/one_machine covers a real server."""

from functools import partial

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import BACKEND, BACKENDS, call, declare
from tests.cli.pocketid_harness import API_KEY, NAMESPACE, NAMESPACE_OBJECT, Harness, machine
from tests.fakes.pocketid import Fake, running
from tests.real.embedded import embedded
from tests.real.process import poll

from moorage.app.backup.restored_copy import MARKER, pause_if_restored, reaching_outside, restored_resources
from moorage.app.connection.cluster import kind_named
from moorage.app.connection.selection import Named
from moorage.core.meta import Key, key_of, value_at
from moorage.core.pause import PAUSE, is_paused
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import PODS
from moorage.pocketid.types.references import ALLOW_WEAKER

EMBEDDED = {"database": {"embedded": {}}}


def resource(kind, name, **spec):
    metadata = {"name": name, "namespace": NAMESPACE}
    return {"apiVersion": "pocketid.internal/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec}


@pytest.mark.slow
def test_rehearsal_does_not_enable_a_leaver(tmp_path):
    fake = Fake()
    copy = tmp_path / "copy"
    copy.mkdir()
    user = resource("PocketIDUser", "ann", email={"value": "ann@example.org"}, firstName={"value": "Old"})

    with running(fake) as url:
        with machine(tmp_path, {}) as kubeconfig:
            env = Harness(fake, url, kubeconfig, tmp_path)
            external = {"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}
            manifests = [resource("PocketIDInstance", "main", external=external), user]
            removed = resource("PocketIDUser", "gina", email={"value": "gina@example.org"}, deletionPolicy="Delete")
            env.apply([NAMESPACE_OBJECT, env.secret("key", token=API_KEY), *manifests, removed])
            env.wait_until_ready([*manifests, removed])
            assert env.moorage("backup", "all.tar.gz", "--data", tmp_path / "data").returncode == 0

            assert env.moorage("delete", "PocketIDUser/gina", "-n", NAMESPACE).returncode == 0
            user["spec"] |= {"disabled": True, "firstName": {"value": "New"}}
            env.apply([user])
            assert env.moorage("wait", "PocketIDUser/ann", "-n", NAMESPACE).returncode == 0

        assert env.moorage("restore", "all.tar.gz", "--data", copy / "data").returncode == 0
        fake.journal.clear()

        for _start in range(2):
            with machine(copy, {}) as env.kubeconfig:
                waited = env.moorage("wait", "PocketIDInstance/main", "-n", NAMESPACE, "--timeout=1s")
                assert waited.returncode == 1
                assert "resume --restored" in env.moorage("tree", "PocketIDUser/ann", "-n", NAMESPACE).stdout
        assert list(fake.journal) == []

        with machine(copy, {}) as env.kubeconfig:
            env.apply([user])
            resume = partial(env.moorage, "resume", "--restored", "-f", "-", given=yaml.safe_dump_all(manifests))
            resumed = resume()
            assert resumed.stdout.count("resumed") == 2
            env.wait_until_ready(manifests)

            _, *printed = resumed.stderr.split("`")[1].split()
            assert env.moorage(*printed).returncode == 0
            assert "gina" in resume().stdout
            poll(lambda: "gina" not in env.moorage("get", "PocketIDUser", "-A").stdout, what="the deletion ends")

        assert not [entry for entry in fake.journal.writes() if (entry.method, entry.target) == ("POST", "users")]
        [account] = [item for item in fake.store.users.values() if item.settings["username"] == "ann"]
        assert (account.settings["disabled"], account.settings["firstName"]) == (True, "New")


def unmountable_pod(instance):
    """A pod of a PocketIDInstance. Its Secret is missing, so the node admits it without starting a container."""
    labels = {"app.kubernetes.io/name": "pocket-id", "app.kubernetes.io/instance": instance}
    spec = {
        "nodeName": "local",
        "containers": [{"name": "main", "image": "moorage/host", "command": ["/bin/true"]}],
        "volumes": [{"name": "files", "secret": {"secretName": "missing"}}],
    }
    return {"metadata": {"name": instance, "namespace": NAMESPACE, "labels": labels}, "spec": spec}


def waiting_reason(env, name):
    """Return why the pod's container waits, or None until the node has reported a cause."""
    pod = call(env, lambda client: client.get(PODS, Key(NAMESPACE, name)))
    [container] = pod["status"].get("containerStatuses") or [{}]
    waiting = value_at(container, "state", "waiting") or {}
    return waiting["reason"] if waiting.get("message") else None


@pytest.mark.slow
def test_pod_is_held_until_its_own_resource_is_resumed(tmp_path):
    held, admitted = "PodInitializing", "ContainerCreating"
    fake = Fake()

    with running(fake) as url:
        external = {"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}
        instances = [resource("PocketIDInstance", name, external=external) for name in ("resumed", "paused")]
        with machine(tmp_path, {}) as kubeconfig:
            env = Harness(fake, url, kubeconfig, tmp_path)
            env.apply([NAMESPACE_OBJECT, *instances])

        (tmp_path / "data" / MARKER).touch()
        with machine(tmp_path, {}) as env.kubeconfig:
            for name, expected in {"resumed": held, "paused": held, "unrelated": admitted}.items():
                call(env, lambda client, name=name: client.create(PODS, unmountable_pod(name)))
                poll(partial(waiting_reason, env, name), what="the pod has a status")
                assert waiting_reason(env, name) == expected

            assert env.moorage("resume", "PocketIDInstance/resumed", "-n", NAMESPACE).returncode == 0
            poll(lambda: waiting_reason(env, "resumed") == admitted, what="the pod is admitted", limit=30)
            assert waiting_reason(env, "paused") == held


@pytest.mark.parametrize(
    ("spec", "running"),
    [
        (EMBEDDED, ["Keystone pocket-id/main", "KeystoneIdentityBackend pocket-id/corp"]),
        ({"database": {"host": "127.0.0.1"}}, []),
        (EMBEDDED | {"cache": {"servers": ["127.0.0.1:1"]}}, []),
        (EMBEDDED | {"targetClusterRef": {"name": "edge"}}, []),
    ],
)
def test_only_a_self_contained_keystone_and_its_backends_keep_running(spec, running):
    objects = [
        resource("Keystone", "main", **spec),
        resource("KeystoneIdentityBackend", "corp", keystoneRef={"name": "main"}),
        resource("KeystoneIdentityBackend", "other", keystoneRef={"name": "main", "kind": "ExternalKeystone"}),
        resource("ExternalKeystone", "main"),
        resource("PocketIDInstance", "main", **EMBEDDED),
        resource("KeystoneIdentityBackend", "waiting", keystoneRef={"name": "missing"}),
        resource("Cinder", "missing", **EMBEDDED),
    ]
    stored = {Named(kind_named(obj["kind"]).resource, key_of(obj)): obj for obj in objects}

    assert [str(named) for named in stored if named not in reaching_outside(stored)] == running


@pytest.mark.slow
def test_earlier_pause_outlasts_the_resumption(tmp_path, moorage):
    async def restore(client):
        await client.delete(KEYSTONE.resource, Key("openstack", "keystone"))
        await client.patch(BACKENDS, BACKEND, {"metadata": {"annotations": {PAUSE: "true", ALLOW_WEAKER: "true"}}})

        (tmp_path / MARKER).touch()
        await pause_if_restored(client, tmp_path)
        [restored] = (await restored_resources(client)).values()
        assert ALLOW_WEAKER not in restored["metadata"]["annotations"]

    async def restart(client):
        await pause_if_restored(client, tmp_path)
        assert await restored_resources(client) == {}
        assert is_paused(await client.get(BACKENDS, BACKEND))

    with embedded(tmp_path) as server:
        declare(server, [])
        call(server, restore)
        assert moorage("resume", "--restored", "-f", EXAMPLE, "--kubeconfig", server.kubeconfig).returncode == 0
        call(server, restart)
