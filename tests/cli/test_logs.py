"""`moorage logs` against a served API. The test plays the node and writes the log files."""

import itertools
import subprocess
import sys
import uuid

import pytest
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import add_pod, call, status_without_reader

from moorage.app.resources.logs import LogReader
from moorage.app.systems import KINDS
from moorage.cinder.workload.names import BACKEND_LABEL
from moorage.core.meta import Key
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.runtime.manifests import files as manifest_files

TYPES = {kind.kind: kind.resource for kind in KINDS} | {"Namespace": resources.NAMESPACES, "Secret": resources.SECRETS}


@pytest.fixture(scope="module")
def owners(served):
    async def declare(client):
        for kind in KINDS:
            await client.apply(resources.CRDS, kind.crd())
        paths = [EXAMPLE, EXAMPLE.parent / "cinder/40-cinder.yaml", EXAMPLE.parent / "cinder-backends"]
        return {
            item.kind: await client.apply(TYPES[item.kind], item.object)
            for item in manifest_files.read(map(str, paths))
        }

    found = call(served, declare)
    add_pod(served, found["Keystone"], "api", {"keystone": "one\ntwo\x1b[2J\tend\n", "proxy": "login\n"})
    add_pod(served, found["Keystone"], "db-sync", {"sync": "migrated\n"}, phase="Succeeded")
    add_pod(served, found["Cinder"], "volume", {"volume": "mounted\n"}, labels={BACKEND_LABEL: "nfs-a"})
    add_pod(served, found["Cinder"], "scheduler", {"scheduler": "started\n"})
    return found


@pytest.mark.usefixtures("owners")
@pytest.mark.parametrize(
    ("words", "code", "output"),
    [
        ("KeystoneIdentityBackend planetexpress --tail 1", 0, "[api/keystone] two\\u001b[2J\tend\n[api/proxy] login\n"),
        ("keystone keystone -c proxy", 0, "login\n"),
        ("keystone keystone -c sync", 0, "migrated\n"),
        ("CinderBackend nfs-a", 0, "mounted\n"),
        ("Cinder cinder", 0, "[scheduler/scheduler] started\n[volume/volume] mounted\n"),
        ("pod db-sync -f", 0, "migrated\n"),
        ("CinderBackend rbd-a", 1, ""),
        ("deployment missing", 1, ""),
        ("keystone keystone -c missing", 2, ""),
        ("PocketIDUser alice", 2, ""),
    ],
)
def test_logs(moorage, served, words, code, output):
    done = moorage("logs", *words.split(), "-n", "openstack", "--kubeconfig", served.kubeconfig)
    assert (done.returncode, done.stdout) == (code, output), done.stderr


@pytest.mark.slow
def test_follow_includes_a_new_pod(served, owners):
    owner = {**owners["Cinder"], "metadata": {"name": "second", "namespace": "openstack"}}
    owner = call(served, lambda client: client.create(TYPES["Cinder"], owner))
    add_pod(served, owner, "old", {"api": "before\n"})
    words = ["logs", "Cinder", "second", "-f", "-n", "openstack", "--kubeconfig", str(served.kubeconfig)]
    with subprocess.Popen([sys.executable, "-m", "moorage.cli", *words], stdout=subprocess.PIPE, text=True) as child:
        try:
            assert child.stdout.readline() == "before\n"
            add_pod(served, owner, "new", {"api": "after\n"})
            assert child.stdout.readline() == "[new/api] after\n"
        finally:
            child.terminate()


@pytest.mark.slow
def test_follow_stops_when_its_reader_has_gone(served, owners):
    owner = {**owners["Cinder"], "metadata": {"name": "unread", "namespace": "openstack"}}
    owner = call(served, lambda client: client.create(TYPES["Cinder"], owner))
    add_pod(served, owner, "unread", {"api": "line\n"})

    target = ("-n", "openstack", "--kubeconfig", served.kubeconfig)
    assert status_without_reader("logs", "Cinder", "unread", "-f", *target) == 0


@pytest.mark.parametrize("pending_reads", [1, 2, 3])
def test_follow_prints_a_pod_that_runs_between_two_reads(served, owners, pending_reads, monkeypatch):
    name, lines, reads = f"brief-{pending_reads}", [], itertools.count(1)
    add_pod(served, owners["Keystone"], name, {"main": "done\n"}, phase="Succeeded")
    get = Client.get

    async def pending_at_first(client, *args, **options):
        pod = await get(client, *args, **options)
        if next(reads) > pending_reads:
            return pod
        change = {"metadata": {"labels": {"read": uuid.uuid4().hex}}}  # the node's update, which wakes the reader
        await client.patch(resources.PODS, Key("openstack", name), change)
        return pod | {"status": {"phase": "Pending"}}

    def follow(client):
        return LogReader(client, resources.PODS, Key("openstack", name), None, None, lines.append, print).follow()

    monkeypatch.setattr(Client, "get", pending_at_first)
    call(served, follow)

    assert lines == ["done"]
