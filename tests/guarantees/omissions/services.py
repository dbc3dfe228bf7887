"""Keystone, Cinder and Cinder's storage on one machine, judged by logins and by volume and backup requests."""

import asyncio
import uuid
from contextlib import ExitStack, asynccontextmanager, suppress
from copy import deepcopy

import pytest
import yaml
from tests.e2e.cinder.deployment import CINDER, FIXED_KEY, NFS_SERVER, Session, deployed, session
from tests.e2e.cinder.volume_api import eventually
from tests.e2e.cinder.volume_types import Team
from tests.e2e.cloud import cloud, holds
from tests.e2e.example import QUICK
from tests.e2e.one_machine.machine import machine
from tests.examples import EXAMPLES as SHIPPED

from moorage.apiserver.patch import merge_patch
from moorage.cinder.types import backend, backup_backend
from moorage.cinder.types import service as cinder
from moorage.core.errors import RefusedError
from moorage.core.meta import is_terminating
from moorage.demo.openstack import log_in, log_in_as_admin
from moorage.keystone.types import service as keystone
from moorage.kube import resources
from moorage.kube.errors import BadRequest, Invalid
from moorage.runtime.projection import rolled_out

from .example import Example

PASSWORD = "Long-enough-1"
PROJECT = {"project": {"name": "admin", "domain": {"id": "default"}}}
MONITOR = "monitor.invalid"
"""Stands for the address of the test's Ceph cluster."""


def shipped(file):
    return list(yaml.safe_load_all((SHIPPED / "cinder" / file).read_text()))


async def accepted(**requests):
    """Send each request, and return the names of those that are not refused."""
    names = set()
    for name, request in requests.items():
        with suppress(RefusedError):
            await request
            names.add(name)
    return names


@asynccontextmanager
async def in_thread(manager):
    """Enter a context manager that blocks, or that runs an event loop of its own."""
    stack = ExitStack()
    try:
        yield await asyncio.to_thread(stack.enter_context, manager)
    finally:
        await asyncio.to_thread(stack.close)


async def add_users(url, *roles):
    """Create one user for each role, with the role's name."""
    admin = await log_in_as_admin(url)
    project = await admin.find("projects", "name=admin")
    for role in roles:
        user = await admin.create("user", name=role, password=PASSWORD)
        await admin.call("PUT", f"/projects/{project}/users/{user}/roles/{await admin.find('roles', f'name={role}')}")


class OnMachine(Example):
    marks = (pytest.mark.e2e, pytest.mark.acceptance)
    name = ""
    unjudged = {}
    """Fields that every version of the manifest has, such as those that make the pods start sooner."""

    def __init__(self, api):
        self.api = api

    def completed(self, spec):
        return merge_patch(deepcopy(self.unjudged), spec)

    async def apply(self, spec):
        try:
            await self.api.client.apply(
                self.kind.resource, {"metadata": self.key._asdict(), "spec": self.completed(spec)}
            )
        except Invalid, BadRequest:
            return False

        await self.settle()
        return True

    @property
    def key(self):
        return self.api.key(self.name)

    async def settle(self):
        await self.settled(self.kind.resource, self.name)

    async def settled(self, resource, name):
        """Wait until the resource is Ready or holds a change, and no Deployment is rolling out."""

        def has_decided(obj):
            return holds("Ready")(obj) or (holds("Ready", "False")(obj) and "heldChange" in obj["status"])

        await self.api.until(resource, name, has_decided)
        for item in (await self.api.client.list(resources.DEPLOYMENTS, self.api.namespace)).items:
            if not item["metadata"].get("deletionTimestamp"):
                await self.api.until(resources.DEPLOYMENTS, item["metadata"]["name"], rolled_out)

    async def add_policy(self, rules):
        config_map = {"metadata": self.api.key("policy")._asdict(), "data": {"policy.yaml": yaml.safe_dump(rules)}}
        await self.api.client.create(resources.CONFIG_MAPS, config_map)

    async def delete(self):
        await self.api.client.delete(self.kind.resource, self.key)
        for resource in (self.kind.resource, resources.DEPLOYMENTS, resources.SERVICES):
            await self.api.gone(resource, self.name)


class Keystone(OnMachine):
    kind = keystone.KIND
    name = "keystone"
    spec = {
        "database": {"embedded": {}},
        "bootstrap": {"adminPasswordSecretRef": {"name": "keystone-admin"}},
        "policyOverrides": {"rules": {"identity:list_regions": "role:admin"}, "configMapRef": {"name": "policy"}},
        "extraConfig": {
            "security_compliance": {"password_regex": "^.{8,}$"},
            "token": {"allow_rescope_scoped_token": "false"},
        },
        "deletionPolicy": "Retain",
    }
    unjudged = {"image": shipped("30-keystone.yaml")[0]["spec"]["image"], **QUICK}

    @classmethod
    @asynccontextmanager
    async def open(cls, folder):
        async with in_thread(machine(folder)) as up, cloud(up.kubeconfig) as opened:
            example = cls(Session(opened.client))
            await example.api.apply(shipped("10-secrets.yaml"))
            await example.add_policy(
                {"identity:list_regions": "role:reader", "identity:get_auth_catalog": "role:admin"}
            )
            await example.restore()

            await add_users(await example.api.url(), "reader")
            example.token = (await log_in_as_admin(await example.api.url())).token
            yield example

    async def access(self):
        self.api = Session(self.api.client)  # a new Service has another address
        if not await self.api.exists(resources.SERVICES, self.name):
            return set()

        admin = await log_in_as_admin(await self.api.url())
        reader = await log_in(admin.url, "reader", PASSWORD, "Default", PROJECT)
        rescope = {"auth": {"identity": {"methods": ["token"], "token": {"id": reader.token}}, "scope": PROJECT}}

        return await accepted(
            login=reader.call("GET", "/auth/projects"),
            regions=reader.call("GET", "/regions"),
            catalog=reader.call("GET", "/auth/catalog"),
            rescope=reader.call("POST", "/auth/tokens", rescope),
            short_password=admin.create("user", name=uuid.uuid4().hex, password="short"),
        )

    async def data(self):
        admin = await log_in_as_admin(await self.api.url())
        return {"user": await admin.find("users", "name=reader"), "keys": await self.api.validates(self.token)}


class OnCinder(OnMachine):
    """Has one volume on the backend `store`, and one backup of it."""

    cinder_fields = {}

    @classmethod
    @asynccontextmanager
    async def open(cls, folder):
        async with in_thread(deployed(folder, **cls.cinder_fields)) as deployment, session(deployment) as api:
            example = cls(api)
            example.deployment = deployment

            await example.prepare()
            await example.restore()
            await api.up("store")
            await api.until(CINDER, "cinder", holds("Ready"))

            example.volume = await example.create("volume", size=1)
            example.backup = await example.create("backup", volume_id=example.volume)
            yield example

    async def prepare(self):
        await self.api.attach("store", "nfs", {"server": NFS_SERVER, "path": "/a"})

    def completed(self, spec):
        return yaml.safe_load(yaml.safe_dump(super().completed(spec)).replace(MONITOR, self.deployment.ceph.address))

    async def session_of(self, user=None):
        url = await self.api.url()
        login = await (log_in(url, user, PASSWORD, "Default", PROJECT) if user else log_in_as_admin(url))
        address = (await self.api.client.get(resources.SERVICES, self.api.key("cinder")))["spec"]["clusterIP"]
        return login.at(f"http://{address}:8776/v3")

    async def create(self, kind, **fields):
        id = await (await self.session_of()).create(kind, **fields)
        assert await self.outcome(kind, id) == "available"
        return id

    async def outcome(self, kind, id):
        admin = await self.session_of()

        async def status():
            return (await admin.call("GET", f"/{kind}s/{id}"))[kind]["status"]

        async def has_ended():
            return (await status()).startswith(("available", "error"))

        await eventually(has_ended)
        return await status()

    async def restores(self):
        """Whether the backup is restored into the volume, for which the storage must have both."""
        request = {"restore": {"volume_id": self.volume}}
        await (await self.session_of()).call("POST", f"/backups/{self.backup}/restore", request)
        outcomes = [await self.outcome("volume", self.volume), await self.outcome("backup", self.backup)]
        return outcomes == ["available", "available"]

    async def data(self):
        assert await self.restores()
        exports = (self.deployment.folder / "exports").rglob("volume*")
        return {"files": sorted(exports), "images": self.deployment.ceph.images("backups")}

    async def settle(self):
        await super().settle()
        await self.api.until(backend.KIND.resource, "store", holds("ServiceUp"))
        await self.settled(CINDER, "cinder")


BACKUP_POOL = {
    "pool": "backups",
    "user": "backup",
    "monitors": [MONITOR],
    "networks": ["127.0.0.0/8"],
    "keySecretRef": {"name": "ceph-backup"},
}
_EXAMPLE = shipped("40-cinder.yaml")[0]["spec"]


class Cinder(OnCinder):
    kind = cinder.KIND
    name = "cinder"
    cinder_fields = {"extraConfig": FIXED_KEY}
    spec = {
        **{name: _EXAMPLE[name] for name in ("database", "keystoneEndpoint", "serviceUser")},
        "policyOverrides": {"rules": {"volume:get_all_snapshots": "role:admin"}, "configMapRef": {"name": "policy"}},
        "extraConfig": {"DEFAULT": {"quota_backups": "1", "use_default_quota_class": "false"}, **FIXED_KEY},
        "backup": {"enabled": True, "ceph": BACKUP_POOL},
    }
    unjudged = {name: _EXAMPLE[name] for name in ("openStackRelease", "image", "messaging", "bootstrap", "api")}

    async def prepare(self):
        await super().prepare()
        await self.add_policy({"volume:get_all_snapshots": "role:reader", "backup:get_all": "role:admin"})
        await add_users(await self.api.url(), "reader", "member")

    async def access(self):
        if not await self.api.exists(resources.SERVICES, self.name):
            return set()

        reader, member = [await self.session_of(user) for user in ("reader", "member")]

        return await accepted(
            volumes=reader.call("GET", "/volumes"),
            snapshots=reader.call("GET", "/snapshots"),
            backups=reader.call("GET", "/backups"),
            reader_renames=reader.call("PUT", f"/volumes/{self.volume}", {"volume": {"name": "renamed"}}),
            second_backup=member.create("backup", volume_id=self.volume),
        )


class Storage(OnCinder):
    """A backend or backup target. Its deletion waits, because it is not empty."""

    outlives_deletion = frozenset({"restore"})

    async def access(self):
        return {"restore"} if await self.restores() else set()


class Backend(Storage):
    kind = backend.KIND
    name = "store"

    async def prepare(self):
        self.deployment.ceph.create_pool("volumes")
        await self.api.store_key("cinder", self.deployment.ceph.create_user("cinder", "volumes"))

    async def delete(self):
        await self.api.client.delete(self.kind.resource, self.key)
        await self.api.held(self.kind.resource, self.name, "NotEmpty")

    async def restore(self):
        """Kubernetes cannot undo a deletion, so it is forced before the backend is applied again."""
        if await self.api.exists(self.kind.resource, self.name):
            stored = await self.api.client.get(self.kind.resource, self.key)
            if is_terminating(stored):
                await self.api.detach(self.name, stranding=[self.name])

        await super().restore()


class CephBackend(Backend):
    spec = {
        "cinderRef": {"name": "cinder"},
        "type": "RBD",
        "rbd": {
            **BACKUP_POOL,
            "pool": "volumes",
            "user": "cinder",
            "monitors": [MONITOR, f"{MONITOR}:3300"],
            "keySecretRef": {"name": "ceph-cinder"},
        },
    }


class NfsBackend(Backend):
    spec = {"cinderRef": {"name": "cinder"}, "type": "NFS", "nfs": {"server": NFS_SERVER, "path": "/a"}}


class PrivateBackend(Backend):
    """The only backend, so a volume without a type either fails or lands on it."""

    spec = {**NfsBackend.spec, "volumeTypes": [{"name": "nvme", "private": True, "extraSpecs": {"site:tier": "1"}}]}

    async def prepare(self):
        self.team = await Team.create(self.api, "optics")

    async def create(self, kind, **fields):
        return await super().create(kind, **fields, **({"volume_type": "nvme"} if kind == "volume" else {}))

    async def access(self):
        found = await super().access()
        for name, fields in {"typed": {"volume_type": "nvme"}, "untyped": {}}.items():
            if volume := await self.team.new_volume(**fields):
                found |= {name} if volume["status"] == "available" else set()
                await self.team.delete(volume)
        return found


class BackupTarget(Storage):
    kind = backup_backend.KIND
    name = "vault"

    async def prepare(self):
        await super().prepare()
        await self.api.client.patch(CINDER, self.api.key("cinder"), {"spec": {"backup": {"enabled": False}}})

    async def delete(self):
        await self.api.client.delete(self.kind.resource, self.key)
        await self.api.held(CINDER, "cinder", "NotEmpty")


class CephBackupTarget(BackupTarget):
    spec = {"cinderRef": {"name": "cinder"}, "type": "RBD", "rbd": BACKUP_POOL}


class NfsBackupTarget(BackupTarget):
    spec = {
        "cinderRef": {"name": "cinder"},
        "type": "NFS",
        "nfs": {"server": NFS_SERVER, "path": "/backups"},
        "fileSize": 2**26,
        "compression": "zstd",
    }


EXAMPLES = (Keystone, Cinder, CephBackend, NfsBackend, PrivateBackend, CephBackupTarget, NfsBackupTarget)


def under(prefixes, names):
    return " ".join(f"{prefix}.{name}" for prefix in prefixes.split() for name in names.split())


_PLACEMENT = "resources.** priorityClassName nodeSelector tolerations.** affinity.**"
_PODS = f"""{_PLACEMENT} replicas terminationGracePeriodSeconds preStopSleepSeconds strategy topologySpreadConstraints
    imagePullSecrets.** {under("verticalAutoscaling", "updateMode minReplicas minAllowed maxAllowed")}"""
_UWSGI = "processes threads httpKeepAlive httpKeepAliveTimeout harakiri"
_IMAGE = "repository tag digest pullPolicy"
_TUNING = "they size, place or tune pods, and decide neither who is admitted nor where data is"
_SHARED = {
    "they select the software, and the image is required": under("image", _IMAGE),
    "they need another operator, a Gateway or a second cluster": """database.clusterRef database.credentialsMode
        database.replicas database.storageSize cache.clusterRef cache.replicas secretStoreRef targetClusterRef
        gateway.parentRef gateway.hostname gateway.path gateway.annotations""",
    "no request shows whether a connection is encrypted; tests/e2e/databases covers the hold of a lost line": under(
        "database.tls", "mode caBundleSecretRef clientCertSecretRef"
    ),
    "without a shared cache, the service only reads more": "cache.servers cache.backend",
    "one machine enforces no NetworkPolicy; the controllers' tests cover the hold of a lost policy": under(
        "networkPolicy", "ingress.namespaceSelector ingress.podSelector additionalEgress"
    ),
    "they decide only what is logged, and how many pods run": f"""{under("logging", "format level debug perLoggerLevels")}
        {under("autoscaling", "minReplicas maxReplicas targetCPUUtilization targetMemoryUtilization behavior")}
        podDisruptionBudget.minAvailable podDisruptionBudget.maxUnavailable""",
}
UNJUDGED = {
    "Keystone": {
        **_SHARED,
        "without it, projects give fewer roles; see test_allowed_roles.py": "projects.allowedRoles",
        "without it, fewer projects are created; see test_hierarchy.py": """
            projects.allowedParents.name projects.allowedParents.domainName
        """,
        "without it, no limit is raised; see test_quota_classes.py": "projects.quotaClasses",
        _TUNING: f"""{under("deployment", _PODS)} {under("jobs", _PLACEMENT)} {under("uwsgi", _UWSGI)}
            federation.proxyResources.** database.embedded.storageSize""",
        "a server excludes the embedded database, and Cinder's example has the same fields": under(
            "database", "host engine port database secretRef"
        ),
        "the existing volume keeps its class": "database.embedded.storageClassName",
        "they are immutable": "bootstrap.adminUser bootstrap.region",
        "they only name addresses in the catalog": under("bootstrap", "publicEndpoint internalEndpoint adminEndpoint"),
        "they schedule work that is days away, and a rotation keeps the keys in use": f"""
            {under("fernet credentialKeys", "rotationSchedule maxActiveKeys suspend")}
            {under("passwordRotation", "enabled schedule suspend passwordLength")}
            {under("trustFlush", "schedule suspend args")}""",
        "they need a federated backend; see test_lost_federation.py": f"""
            {under("federation.proxyImage", _IMAGE)} federation.trustedDashboards""",
        "the test's image has no plugins, and their options are kept like those of extraConfig": under(
            "plugins", "name configSection config"
        ),
        "stock Keystone does not read them": under("middleware", "name filterFactory position config"),
    },
    "Cinder": {
        **_SHARED,
        _TUNING: f"""{under("api.deployment scheduler.deployment volume.deployment backup.deployment", _PODS)}
            {under("jobs", _PLACEMENT)} {under("api.uwsgi", _UWSGI)} volume.sidecarResources.** volume.moveWaitSeconds
            volume.heartbeatStaleSeconds""",
        "it is required, and selects the software": "openStackRelease",
        "Cinder accepts only one value": """database.embedded.storageSize database.embedded.storageClassName
            database.engine backup.driver keyManager.type""",
        "another value is tested before its rollout, which tests/e2e/drill covers": f"""database.port region
            {under("messaging", "clusterRef hosts vhost secretRef queueType tls.caBundleSecretRef")}
            {under("serviceUser", "username projectName userDomainName projectDomainName")}""",
        "they register or name addresses, and admit nobody": f"""keystonePublicEndpoint glanceEndpoint
            {under("bootstrap", "adminUser adminPasswordSecretRef publicEndpoint")}""",
        "it needs Barbican; tests/cinder/test_lost_lines.py covers its hold": "keyManager.barbican.endpoint",
        "they need the delegation service, and without them Cinder accepts no delegated token": under(
            "delegation", "publicEndpoint endpoint caBundleSecretRef"
        ),
        "without them, Cinder caches no images, moves no volumes and has more guards": """internalTenant.projectID
            internalTenant.userID volume.migrateTo disabledPatches""",
        "it holds only temporary copies of images": under("volume.imageConversion", "sizeGiB storageClassName"),
        "they concern only the rows of deleted resources": under("dbPurge", "retentionDays schedule suspend"),
        "it only names files in the pod": "backup.ceph.clusterName",
    },
    "CinderBackend": {
        "one machine mounts no export itself": "nfs.mountOptions",
        "it only names files in the pod": "rbd.clusterName",
        "only a hypervisor reads it": "rbd.secretUUID",
        "without it, a volume gets `__DEFAULT__`, which every project may use too": "volumeTypes.default",
        "the cache has only copies of images": under("imageVolumeCache", "enabled maxSizeGB maxCount"),
        "none admits users, and tests/cinder/test_harmful_edits.py covers the limits of capacity": "extraOptions",
    },
    "CinderBackupBackend": {
        "one machine mounts no export itself": "nfs.mountOptions",
        "it only names files in the pod": "rbd.clusterName",
        "the options that place data are refused there, and none admits users": "extraOptions",
    },
}
