"""examples/cinder on `moorage up`, next to a private Ceph cluster.

The kernel of the test machines has no NFS client, so local directories stand in for exports through `--nfs-mount`.
"""

import asyncio
import contextlib
import subprocess
import uuid
from dataclasses import dataclass
from pathlib import Path

import yaml
from tests.compatibility.releases import COMMITS
from tests.e2e.cinder.ceph_releases import DEFAULT
from tests.e2e.cloud import Cloud, cloud, condition, holds
from tests.e2e.example import QUICK
from tests.e2e.one_machine.machine import Machine, machine
from tests.examples import EXAMPLES, SHIPPED
from tests.real.mariadb import CLIENT
from tests.real.volumes import VolumeClient

from moorage.app.connection.cluster import resource_of
from moorage.cinder.types.backend import KIND as BACKEND_KIND
from moorage.cinder.types.service import KIND as CINDER_KIND
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.secret_data import secret_data
from moorage.demo.servers.ceph import Ceph
from moorage.kube import resources
from moorage.runtime.projection import rolled_out

CINDER, BACKEND = CINDER_KIND.resource, BACKEND_KIND.resource
NFS_SERVER = "localhost"
EXPORTS = ("a", "b", "locked", "backups")
PASSWORD = "pa$$word %s $state_path \\$ \"'"
"""Contains everything that oslo.config, a URL or the kubelet could expand."""
FIXED_KEY = {"key_manager": {"backend": "cinder.keymgr.conf_key_mgr.ConfKeyManager", "fixed_key": "ab" * 32}}
"""The `extraConfig` for encrypted volumes without Barbican."""
LUKS = ("--encryption-provider=luks", "--encryption-cipher=aes-xts-plain64", "--encryption-key-size=256")


@dataclass
class CinderDeployment:
    folder: Path
    kubeconfig: Path
    ceph: Ceph
    openstack: VolumeClient | None = None
    machine: Machine | None = None

    def export(self, name):
        return self.folder / "exports" / name

    def pool(self, pool, user):
        secret = {"name": f"ceph-{user}"}
        access = {"monitors": [self.ceph.monitor], "networks": ["127.0.0.0/8"], "keySecretRef": secret}
        return {"pool": pool, "user": user, **access}


@dataclass
class Session(Cloud):
    async def apply(self, documents):
        for document in documents:
            resource = await resource_of(self.client, document["apiVersion"], document["kind"])
            await self.client.apply(resource, document)

    async def store_key(self, user, key):
        metadata = {"name": f"ceph-{user}", "namespace": self.namespace}
        await self.client.apply(resources.SECRETS, {"metadata": metadata, "stringData": {"userKey": f"{key}\n"}})

    async def attach(self, name, type_, block, **spec):
        [backend] = yaml.safe_load_all((EXAMPLES / "cinder-backends" / f"{type_}.yaml").read_text())
        backend["metadata"]["name"] = name
        if type_ == "rbd":  # each Ceph user needs a libvirt secret of its own
            block = {"secretUUID": str(uuid.uuid5(uuid.NAMESPACE_OID, block["user"])), **block}

        backend["spec"] |= {type_: block, **spec}
        await self.apply([backend])

    async def up(self, name):
        return await self.until(BACKEND, name, holds("ServiceUp"))

    async def restarted(self, name, old_secret):
        """Wait until the backend runs with other files than those of `old_secret`."""
        await self.until(BACKEND, name, lambda obj: obj["status"]["volumeService"]["projectionSecret"] != old_secret)
        return await self.up(name)

    async def migrate_to(self, types, backends=()):
        """Turn migration on, and wait until the running `backends` have restarted with it."""
        await self.client.patch(CINDER, self.key("cinder"), {"spec": {"volume": {"migrateTo": types}}})
        for name in backends:
            await self.until(
                resources.DEPLOYMENTS,
                f"cinder-volume-{name}",
                lambda obj: "cinder-migration" in str(obj["spec"]) and rolled_out(obj),
            )
            await self.up(name)

    async def held(self, resource, name, cause):
        """Wait until the resource's current generation is held back for this cause."""

        def is_held(obj):
            is_current = obj["status"]["observedGeneration"] == obj["metadata"]["generation"]
            return is_current and obj["status"].get("heldChange", {}).get("cause") == cause

        return held_change_of(await self.until(resource, name, is_held, 200))

    async def force(self, resource, name, cause):
        annotations = {FORCE_ROLLOUT: (await self.held(resource, name, cause)).revision}
        await self.client.patch(resource, self.key(name), {"metadata": {"annotations": annotations}})

    async def detach(self, *names, stranding=()):
        """Delete the backends, and force the deletion of those in `stranding`."""
        for name in names:
            await self.client.delete(BACKEND, self.key(name))
        for name in stranding:
            await self.force(BACKEND, name, "NotEmpty")
        for name in names:
            await self.gone(BACKEND, name)

    async def volume_pods(self, name):
        """The UID and restart counts of a backend's pods."""
        labels = f"cinder.openstack.c5c3.io/backend={name},app.kubernetes.io/component=volume"
        pods = (await self.client.list(resources.PODS, self.namespace, labels=labels)).items
        return [
            (pod["metadata"]["uid"], [item["restartCount"] for item in pod["status"]["containerStatuses"]])
            for pod in pods
        ]

    async def pod_restarts(self):
        """The restart counts of every Deployment's pods, by UID."""
        pods = (await self.client.list(resources.PODS, self.namespace, labels="pod-template-hash")).items
        return {
            pod["metadata"]["uid"]: [item["restartCount"] for item in pod["status"]["containerStatuses"]]
            for pod in pods
        }

    async def rollouts(self, deployment):
        live = await self.client.get(resources.DEPLOYMENTS, self.key(deployment))
        return int(live["metadata"]["annotations"]["deployment.kubernetes.io/revision"])

    async def database_login(self):
        """Return Cinder's account, and the arguments and environment with which a client uses it."""
        secret = secret_data(await self.client.get(resources.SECRETS, self.key("cinder-db")))
        login = {key: value.decode() for key, value in secret.items()}
        address = (await self.client.get(resources.SERVICES, self.key("mariadb")))["spec"]["clusterIP"]
        argv = ["--no-defaults", f"--host={address}", f"--user={login['username']}"]
        return login, argv, {"MYSQL_PWD": login["password"]}

    async def sql(self):
        """Return a function that runs statements in Cinder's database."""
        _, argv, env = await self.database_login()
        return lambda text: subprocess.check_output(
            [CLIENT, *argv, "-BN", "cinder"], input=text, env=env, text=True
        ).strip()

    async def events(self, reason):
        events = (await self.client.list(resources.CORE_EVENTS, self.namespace)).items
        return [event["message"] for event in events if event["reason"] == reason]


@contextlib.asynccontextmanager
async def session(deployment):
    async with cloud(deployment.kubeconfig) as opened:
        yield Session(opened.client)


async def _deploy(deployment, spec):
    documents = [
        item for file in sorted((EXAMPLES / "cinder").glob("*.yaml")) for item in yaml.safe_load_all(file.read_text())
    ]
    named = {(item["kind"], item["metadata"]["name"]): item for item in documents}
    named["Keystone", "keystone"]["spec"] |= QUICK
    named["Secret", "cinder-service-user"]["stringData"]["password"] = PASSWORD
    named["Cinder", "cinder"]["spec"]["backup"] = {"enabled": True, "ceph": deployment.pool("backups", "backup")}
    named["Cinder", "cinder"]["spec"] |= spec
    async with session(deployment) as api:
        await api.apply(documents)
        await api.store_key("backup", deployment.ceph.create_user("backup", "backups"))
        # The limit includes building the images.
        await api.until(CINDER, "cinder", lambda obj: "spec.backup.ceph.pool" in condition(obj, "BackupReady")[2], 1200)
        deployment.ceph.create_pool("backups")
        await api.until(CINDER, "cinder", holds("Ready"))
    deployment.openstack = VolumeClient.configure(deployment.folder / "client", deployment.kubeconfig)


def release_in(folder, version):
    """Unpack an earlier release of Moorage, and return its folder."""
    release = folder / "release"
    release.mkdir()
    archive = ["git", "archive", COMMITS[version], "src", "packages", "examples"]
    subprocess.run(["tar", "-x"], input=subprocess.check_output(archive, cwd=SHIPPED.parent), cwd=release, check=True)
    return release


def restart(machine):
    assert machine.stop() == 0
    machine.start()
    machine.run("up", "--detach", f"--data={machine.data}")  # waits until the earlier resources work again


@contextlib.contextmanager
def deployed(folder, *arguments, pair=DEFAULT, **spec):
    """`arguments` go to `moorage up`, and `spec` to the Cinder."""
    spec.setdefault("image", {"repository": "moorage/cinder", "tag": pair.tag})
    mounts = []
    for name in EXPORTS:
        export = folder / "exports" / name
        export.mkdir(parents=True)
        export.chmod(0o777)
        mounts += ["--nfs-mount", f"{NFS_SERVER}:/{name}={export}"]
    with pair.server(folder / "ceph") as storage, machine(folder, *mounts, *arguments) as up:
        deployment = CinderDeployment(folder, up.kubeconfig, storage, machine=up)
        asyncio.run(_deploy(deployment, spec))
        yield deployment
