"""Follow the guide to backups on the test cluster, and lose that cluster in between."""

import asyncio
import os
import subprocess
import sys
from contextlib import asynccontextmanager
from pathlib import Path

import yaml
from tests.docs.commands import blocks
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, holds
from tests.e2e.kubernetes.cluster import ROOT
from tests.guarantees.restores.losses import lose_cluster, objects_of
from tests.real.http_probe import probe
from tests.real.process import poll
from tests.waiting import until

from moorage.app.connection.cluster import FIELD_MANAGER, desired_state
from moorage.core.meta import key_of
from moorage.kube import resources

GUIDE = "docs/guides/backup-kubernetes.md"
WITHOUT_LEAVER = "(!(uid=leela))"


def _run(cluster, script):
    programs = (Path(sys.executable).parent, cluster.kubectl.program.parent, os.environ["PATH"])
    variables = {"KUBECONFIG": str(cluster.api.kubeconfig), "PATH": os.pathsep.join(map(str, programs))}
    argv = ["bash", "-euo", "pipefail", "-c", script]
    return subprocess.run(
        argv, cwd=reader_folder(cluster), env=cluster.kubectl.environment | variables, capture_output=True, text=True
    )


async def run(cluster, script):
    return await asyncio.to_thread(_run, cluster, script)


async def follow(cluster, heading):
    [script] = blocks(GUIDE, heading, "shell")
    return await run(cluster, script.replace("--timeout 10m", "--timeout 2s"))  # a held edit never becomes Ready


def reader_folder(cluster):
    folder = cluster.folder / "reader"
    if not folder.exists():
        (folder / "cloud").mkdir(parents=True)
        (folder / "deploy").symlink_to(ROOT / "deploy")
    return folder


def write_manifests(cluster, documents):
    (reader_folder(cluster) / "cloud/all.yaml").write_text(yaml.safe_dump_all(documents))


def with_filter(backend, query):
    users = {name: value for name, value in backend["spec"]["ldap"]["users"].items() if name != "filter"}
    ldap = backend["spec"]["ldap"] | {"users": users | ({"filter": query} if query else {})}
    return backend | {"spec": backend["spec"] | {"ldap": ldap}}


async def hold_lost_filter(api, backend):
    """Exclude a leaver, and then lose that line."""
    await api.client.apply(BACKEND, with_filter(backend, WITHOUT_LEAVER), field_manager=FIELD_MANAGER)
    await api.ready(example.BACKEND)

    await api.client.apply(BACKEND, with_filter(backend, None), field_manager=FIELD_MANAGER)
    await until_held(api)


async def until_held(api):
    await api.until(BACKEND, example.BACKEND, holds("ConfigProjected", "False", "ChangeHeldBack"), limit=120)


async def logins(api):
    """Log in a working user and the leaver. The Service's address changes in a restore."""
    fresh = Cloud(api.client)
    return [(await fresh.login(name, name)).status for name in ("fry", "leela")]


@asynccontextmanager
async def operator_stopped(cluster, api):
    """Its webhooks go with it, as in a cluster that does not have the chart yet."""
    for replica in cluster.replicas:
        await asyncio.to_thread(replica.stop)

    webhooks = await objects_of(api.client, (resources.VALIDATING_WEBHOOKS, resources.MUTATING_WEBHOOKS))
    for kind, obj in webhooks:
        await api.client.delete(kind, key_of(obj))

    yield

    for kind, obj in webhooks:
        await api.client.create(kind, desired_state(obj, kind, ""))

    service = await api.client.get(resources.SERVICES, api.key("keystone"))
    cluster.forget_names()
    cluster.name("keystone.openstack.svc.cluster.local", service["spec"]["clusterIP"])

    for replica in cluster.replicas:
        replica.start()
    for replica in cluster.replicas:
        url = f"http://127.0.0.1:{replica.health}/readyz"
        await asyncio.to_thread(poll, lambda url=url: probe(url)[0] == 200, what="the operator is ready", limit=60)


async def until_no_pods(api):
    async def has_none():
        return not await objects_of(api.client, [resources.PODS])

    await until(has_none, seconds=120)


async def lose_and_restore(cluster, api):
    """Lose the cluster, and follow the guide's second step."""
    async with operator_stopped(cluster, api):
        await lose_cluster(api.client)
        await until_no_pods(api)
        restored = await follow(cluster, "2. Restore")
        assert restored.returncode == 0, restored.stderr

    await api.until(BACKEND, example.BACKEND, holds("Ready", "False", "Paused"))
    assert not await objects_of(api.client, [resources.PODS, resources.JOBS])
    return restored


async def until_keystone_serves(api):
    """A backend's hold is reported at once, before the pods have started."""
    await api.until(KEYSTONE, "keystone", holds("Ready"), limit=300)
    await until_held(api)
