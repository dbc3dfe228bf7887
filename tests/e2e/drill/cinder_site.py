"""A real Cinder with Keystone, Ceph, MariaDB and RabbitMQ, judged by creating volumes and backups.

The kernel of the test machines has no NFS client, so local directories stand in for exports through `--nfs-mount`.
"""

import asyncio
import contextlib
from dataclasses import dataclass

import aiohttp
from tests.cinder.harness import BACKEND, BACKUP_BACKEND, CINDER, example
from tests.e2e.cinder.deployment import NFS_SERVER, PASSWORD, session
from tests.e2e.cinder.volume_api import eventually, reaches, volume_api
from tests.e2e.cloud import holds
from tests.e2e.example import QUICK
from tests.e2e.one_machine.machine import Machine, machine
from tests.real import database, rabbitmq
from tests.real.mariadb import MariaDb, mariadb

from moorage.core.meta import key_of
from moorage.core.secret_data import secret_bytes
from moorage.demo.openstack import log_in_as_admin
from moorage.demo.servers.ceph import Ceph, ceph
from moorage.kube import resources

from .drill import MACHINE_ARGUMENTS, Site

RESOURCES = {resource.kind: resource for resource in (CINDER, BACKEND, BACKUP_BACKEND)}
POOL, EXPORT, BACKUP_POOL, BACKUP_EXPORT = "pool", "export", "backup-pool", "backup-export"
"""Each names a backend and its storage, and for Ceph also the user and the key Secret."""
_PATIENCE = 20
"""Seconds that a user waits for a volume."""
_BACKUP_PATIENCE = {BACKUP_POOL: 60, BACKUP_EXPORT: 120}
"""A backup to NFS hashes and compresses the whole volume, which takes over a minute on a busy host."""


@dataclass
class CinderSite(Site):
    """`kind` and `name` are those of the resource under test, which decide what users request and which pods restart."""

    ceph: Ceph
    database: MariaDb
    broker: rabbitmq.RabbitMq
    machine: Machine
    kind: str = CINDER.kind
    name: str = "cinder"

    def call(self, action):
        async def run():
            async with session(self.machine) as api:
                return await action(api)

        return asyncio.run(run())

    def resource(self):
        return self.call(lambda api: api.client.get(RESOURCES[self.kind], api.key(self.name)))

    def patch(self, resource, name, patch):
        self.call(lambda api: api.client.patch(resource, api.key(name), patch))

    def secret(self, name, key):
        return secret_bytes(self.call(lambda api: api.client.get(resources.SECRETS, api.key(name))), key).decode()

    def declare(self, name, key, value):
        """Change a Secret, and wait until the status no longer describes the previous value."""

        async def change(api):
            await api.set_secret(name, **{key: value})
            await api.until(RESOURCES[self.kind], self.name, holds("Ready", "False"), limit=60)

        self.call(change)

    def export(self, name):
        return self.machine.folder / "exports" / name

    def select(self, kind, name):
        """Backends are attached on demand, because each change of the Cinder restarts all of them."""
        self.kind, self.name = kind, name
        self.call(lambda api: self._attach(api, RESOURCES[kind], name))

    def users_succeed(self):
        try:
            self.call(self._request)
        except (AssertionError, TimeoutError, aiohttp.ClientError) as error:
            print(f"the user's request failed: {error!r}")
            return False
        return True

    def restart_pods(self):
        self.call(self._restart)

    async def _request(self, api):
        async with asyncio.timeout(_PATIENCE):
            call = await volume_api(api, (await log_in_as_admin(await api.url())).token)
            backend = self.name if self.kind == BACKEND.kind else POOL
            volume = (await call("POST", "/volumes", {"volume": {"size": 1, "volume_type": backend}}))["volume"]["id"]
            await reaches(call, volume, status="available")

        if self.kind == BACKUP_BACKEND.kind:
            async with asyncio.timeout(_BACKUP_PATIENCE[self.name]):
                await _back_up(call, volume)

    async def _restart(self, api):
        labels = {
            CINDER.kind: "app.kubernetes.io/name=cinder,app.kubernetes.io/component in (api,scheduler,volume)",
            BACKEND.kind: f"app.kubernetes.io/component=volume,cinder.openstack.c5c3.io/backend={self.name}",
            BACKUP_BACKEND.kind: "app.kubernetes.io/component=backup",
        }[self.kind]

        async def pods():
            return {
                key_of(pod): pod for pod in (await api.client.list(resources.PODS, api.namespace, labels=labels)).items
            }

        async def are_replaced():
            current = await pods()
            ready = [key for key, pod in current.items() if _is_ready(pod) and key not in old]
            return len(ready) == len(current) == len(old)

        old = await pods()
        assert old
        for key in old:
            await api.client.delete(resources.PODS, key)
        await eventually(are_replaced)

    async def _attach(self, api, resource, name):
        if await api.exists(resource, name):
            return

        if resource == BACKUP_BACKEND:
            for other in (await api.client.list(resource, api.namespace)).items:
                await _delete_backups(api)  # the next target is held while any would stay behind
                await api.client.delete(resource, key_of(other))

        spec = {"type": "NFS", "nfs": {"server": NFS_SERVER, "path": f"/{name}"}}
        if name in (POOL, BACKUP_POOL):
            self.ceph.create_pool(name)
            key = {"userKey": self.ceph.create_user(name, name)}
            await api.client.create(resources.SECRETS, {"metadata": api.key(name)._asdict(), "stringData": key})
            access = {"monitors": [self.ceph.monitor], "networks": ["127.0.0.0/8"], "keySecretRef": {"name": name}}
            spec = {"type": "RBD", "rbd": {"pool": name, "user": name, **access}}

        await api.client.create(
            resource, {"metadata": api.key(name)._asdict(), "spec": {"cinderRef": {"name": "cinder"}, **spec}}
        )
        await api.until(resource, name, _is_up, limit=1200)  # includes building the images
        await api.until(CINDER, "cinder", holds("Ready"))

        if resource == BACKEND:
            call = await volume_api(api, (await log_in_as_admin(await api.url())).token)
            await call("POST", "/types", {"volume_type": {"name": name, "extra_specs": {"volume_backend_name": name}}})

    async def deploy(self, api):
        documents = [
            item for file in ("10-secrets", "30-keystone", "40-cinder") for item in example(f"cinder/{file}.yaml")
        ]
        named = {item["metadata"]["name"]: item for item in documents}
        named["keystone"]["spec"] |= QUICK
        named["cinder-db"]["stringData"] = {"username": database.USER, "password": self.database.password}
        named["cinder-broker"]["stringData"] = {"username": "openstack", "password": rabbitmq.PASSWORD}
        named["cinder-service-user"]["stringData"]["password"] = PASSWORD

        spec = named["cinder"]["spec"]
        spec["database"] |= {"host": self.database.host, "port": self.database.port, "database": database.NAME}
        spec["messaging"]["hosts"] = [f"127.0.0.1:{self.broker.port}"]
        spec["extraConfig"] = {"DEFAULT": {"quota_volumes": "-1", "quota_backups": "-1", "report_interval": "2"}}
        for component in ("api", "scheduler", "volume", "backup"):
            quick = {"replicas": 1, "terminationGracePeriodSeconds": 10, "preStopSleepSeconds": 0}
            spec.setdefault(component, {})["deployment"] = quick

        await api.apply(documents)
        await self._attach(api, BACKEND, POOL)

        # The bootstrap Job would give a mistyped password to Keystone too.
        await api.client.patch(CINDER, api.key("cinder"), {"spec": {"bootstrap": None}})


def _is_up(backend):
    assert backend.get("status", {}).get("health", {}).get("verdict") != "Failing", backend["status"]
    return holds("ServiceUp")(backend)


def _is_ready(pod):
    return any((item["type"], item["status"]) == ("Ready", "True") for item in pod["status"].get("conditions", ()))


async def _delete_backups(api):
    call = await volume_api(api, (await log_in_as_admin(await api.url())).token)

    async def are_gone():
        backups = (await call("GET", "/backups/detail"))["backups"]
        for backup in backups:
            if backup["status"] in ("available", "error"):
                await call("DELETE", f"/backups/{backup['id']}")
        return not backups

    await eventually(are_gone)


async def _back_up(call, volume):
    async def is_available():
        status = (await call("GET", f"/backups/{backup}"))["backup"]["status"]
        assert status != "error"
        return status == "available"

    backup = (await call("POST", "/backups", {"backup": {"volume_id": volume}}))["backup"]["id"]
    await eventually(is_available)


@contextlib.contextmanager
def cinder_site(folder):
    mounts = []
    for name in (EXPORT, BACKUP_EXPORT, "locked"):
        export = folder / "exports" / name
        export.mkdir(parents=True)
        export.chmod(0o555 if name == "locked" else 0o777)
        mounts += ["--nfs-mount", f"{NFS_SERVER}:/{name}={export}"]

    with (
        ceph(folder / "ceph") as storage,
        mariadb(folder / "db") as server,
        rabbitmq.rabbitmq(folder / "broker") as broker,
        machine(folder, *MACHINE_ARGUMENTS, *mounts) as up,
    ):
        site = CinderSite(storage, server, broker, up)
        site.call(site.deploy)
        yield site
