"""A restored machine writes to no outside system until it is resumed. tests/e2e/one_machine covers its pods."""

import pytest
from tests.cli.harness import BACKEND, BACKENDS, call, declare
from tests.cli.pocketid_harness import API_KEY, NAMESPACE, NAMESPACE_OBJECT, Harness, machine
from tests.fakes.pocketid import Fake, running
from tests.real.embedded import embedded

from moorage.app.backup.restored_copy import MARKER, pause_if_restored, restored_resources
from moorage.core.meta import Key
from moorage.core.pause import PAUSE, is_paused
from moorage.keystone.types.service import KIND as KEYSTONE

pytestmark = pytest.mark.slow

SERVER = {"embedded": None, "host": "127.0.0.1", "database": "keystone", "secretRef": {"name": "db"}}


def resource(kind, name, **spec):
    metadata = {"name": name, "namespace": NAMESPACE}
    return {"apiVersion": "pocketid.internal/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec}


def test_rehearsal_does_not_enable_a_leaver(tmp_path):
    fake = Fake("2.17.0")
    copy = tmp_path / "copy"
    copy.mkdir()
    user = resource("PocketIDUser", "ann", email={"value": "ann@example.org"}, firstName={"value": "Old"})

    with running(fake) as url:
        with machine(tmp_path, {}) as kubeconfig:
            env = Harness(fake, url, kubeconfig, tmp_path)
            external = {"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}
            manifests = [resource("PocketIDInstance", "main", external=external), user]
            env.apply([NAMESPACE_OBJECT, env.secret("key", token=API_KEY), *manifests])
            env.wait_until_ready(manifests)
            assert env.moorage("backup", "all.tar.gz", "--data", tmp_path / "data").returncode == 0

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
            assert env.moorage("resume", "--restored").stdout.count("resumed") == 2
            env.wait_until_ready(manifests)

        [account] = [item for item in fake.store.users.values() if item.settings["username"] == "ann"]
        assert (account.settings["disabled"], account.settings["firstName"]) == (True, "New")


@pytest.mark.parametrize(
    ("spec", "paused"),
    [({}, 0), ({"database": SERVER}, 2), ({"cache": {"servers": ["127.0.0.1:1"]}}, 2)],
    ids=["embedded", "database server", "cache servers"],
)
def test_keystone_and_its_backends_are_paused_unless_self_contained(tmp_path, moorage, spec, paused):
    async def restore(client):
        keystone = await client.get(KEYSTONE.resource, Key("openstack", "keystone"))
        await client.delete(KEYSTONE.resource, Key("openstack", "keystone"))
        changed = keystone["spec"] | spec
        changed["database"] = {name: value for name, value in changed["database"].items() if value is not None}
        await client.create(
            KEYSTONE.resource, {"metadata": {"name": "keystone", "namespace": "openstack"}, "spec": changed}
        )
        await client.patch(BACKENDS, BACKEND, {"metadata": {"annotations": {PAUSE: "true"}}})

        (tmp_path / MARKER).touch()
        await pause_if_restored(client, tmp_path)
        assert len(await restored_resources(client)) == paused

    async def restart(client):
        await pause_if_restored(client, tmp_path)
        assert await restored_resources(client) == {}
        assert is_paused(await client.get(BACKENDS, BACKEND)), "a pause from before the backup stays"

    with embedded(tmp_path) as server:
        declare(server, [])
        call(server, restore)
        assert moorage("resume", "--restored", "--kubeconfig", server.kubeconfig).returncode == 0
        call(server, restart)
