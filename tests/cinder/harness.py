"""The Cinder controllers on the embedded API server, with a simulated node and no admission webhooks."""

import base64
import contextlib
import itertools
from dataclasses import dataclass, field

import yaml
from aiohttp.test_utils import TestServer
from tests.cinder.stub_api import StubApi
from tests.crashpoints import Fence, cached_context
from tests.e2e.cloud import Cloud, condition
from tests.examples import EXAMPLES
from tests.keystone.service.harness import LoopbackResolver, established, finished_job_status, rolled_out_status
from tests.real.prepared_apiserver import prepared_apiserver

from moorage.cinder.backend.controller import build_controller as backend_controller
from moorage.cinder.backup_backend.controller import CONTROLLER as BACKUP_CONTROLLER
from moorage.cinder.service.controller import build_controller as cinder_controller
from moorage.cinder.types.backend import KIND as BACKEND_KIND
from moorage.cinder.types.backup_backend import KIND as BACKUP_KIND
from moorage.cinder.types.service import KIND as CINDER_KIND
from moorage.core.meta import is_terminating, key_of
from moorage.kube.resources import CRDS, NAMESPACES
from moorage.openstack.kinds import DEPLOYMENT, JOB, OWNED, POD, SECRET
from moorage.runtime.projection import rolled_out
from moorage.runtime.reconciler import Reconciler

CINDER, BACKEND = CINDER_KIND.resource, BACKEND_KIND.resource
BACKUP_BACKEND = BACKUP_KIND.resource
KEY = "AQDHlkVoYx3QKRAAk9m6j4QzG8w2yK0hfr9c6g=="
AES256_KEY = "AgCJZYhqAAAAACAAzN3oJQqLEc18jp4Hl3dbK8N0X2Uzx3PPdMXNmIU6voA="


def cephx_key(number):
    return base64.b64encode(base64.b64decode(KEY)[:-1] + bytes([number])).decode()


def example(path):
    return list(yaml.load_all((EXAMPLES / path).read_text(), yaml.CSafeLoader))


@dataclass
class Harness(Cloud):
    """`held` names the Jobs and Deployments that the node leaves alone, and `failing` the Jobs that fail."""

    stub_port: int = 0
    allowed: tuple = ()
    api: StubApi = field(default_factory=StubApi)
    held: set = field(default_factory=set)
    failing: set = field(default_factory=set)
    events: list = field(default_factory=list)
    writes: list = field(default_factory=list)

    async def get(self, kind, name):
        return await self.client.get(kind, self.key(name))

    async def names(self, kind, prefix=""):
        found = (item["metadata"]["name"] for item in (await self.client.list(kind, self.namespace)).items)
        return sorted(name for name in found if name.startswith(prefix))

    async def condition(self, kind, name, type_):
        return condition(await self.get(kind, name), type_)

    async def edit(self, kind, name, **spec):
        await self.client.patch(kind, self.key(name), {"spec": spec})

    async def store_key(self, key=KEY, name="ceph-client-cinder", data_key="userKey"):
        data = {data_key: base64.b64encode(key.encode()).decode()}
        await self.client.apply(SECRET, {"metadata": {"name": name, "namespace": self.namespace}, "data": data})

    async def attach(self, name, type_="nfs", **changes):
        [backend] = example(f"cinder-backends/{type_}.yaml")
        backend["metadata"]["name"] = name
        for part, value in changes.items():
            backend["spec"][part] = {**backend["spec"].get(part, {}), **value}
        await self.client.create(BACKEND, backend)

    async def add_backup_target(self, key=KEY):
        [target] = example("cinder-backends/backup-rbd.yaml")
        target["metadata"]["name"] = "vault"
        await self.store_key(key, name=target["spec"]["rbd"]["keySecretRef"]["name"])
        await self.client.create(BACKUP_BACKEND, target)

    async def pod_inputs(self):
        """Everything with which a replaced pod starts: the Deployments, and the data of the Secrets that they name."""
        specs = [item["spec"] for item in (await self.client.list(DEPLOYMENT, self.namespace)).items]
        secrets = {
            key_of(item).name: item.get("data") for item in (await self.client.list(SECRET, self.namespace)).items
        }
        return specs, {name: data for name, data in secrets.items() if repr(name) in str(specs)}

    async def add_pod(self, name, owner, status, **metadata):
        """Create a pod of a Deployment or Job."""
        template = owner["spec"]["template"]
        reference = {key: owner["metadata"][key] for key in ("name", "uid")}
        reference |= {
            "apiVersion": owner["apiVersion"],
            "kind": owner["kind"],
            "controller": True,
            "blockOwnerDeletion": True,
        }
        metadata = {
            **template["metadata"],
            "name": name,
            "namespace": self.namespace,
            "ownerReferences": [reference],
            **metadata,
        }
        await self.client.create(POD, {"metadata": metadata, "spec": template["spec"]})
        await self.client.patch(POD, self.key(name), {"status": status}, subresource="status")

    def reasons(self, kind="Cinder"):
        return [event.reason for ref, event in self.events if ref.kind == kind]

    async def drive(self, fence=None):
        """Reconcile and let the node work until nothing changes. Every round starts without memory."""
        for _ in range(30):
            if not await self._reconcile_all(fence or Fence()) and not await self._node():
                return
        raise AssertionError("the controllers do not converge")

    async def _reconcile_all(self, fence):
        specs, before = (backend_controller(), cinder_controller(), BACKUP_CONTROLLER), self.client.writes
        async with cached_context(
            self.client, specs, fence, resolver=LoopbackResolver(self.stub_port), allowed=self.allowed
        ) as ctx:
            for kind in (DEPLOYMENT, JOB, SECRET, BACKEND):
                self._record_writes(ctx, kind)
            for spec in specs:
                reconciler = Reconciler(spec, ctx, lambda ref, event: self.events.append((ref, event)))
                for obj in ctx.cache.list(spec.kind.resource):
                    await reconciler(key_of(obj))
        return self.client.writes != before

    def _record_writes(self, ctx, kind):
        """Log creations, spec changes and deletions in the order in which the controllers' cache sees them."""

        def changed(old, new):
            if old is None or new is None or old.get("spec") != new.get("spec"):
                verb = "create" if old is None else "delete" if new is None else "update"
                self.writes.append((verb, kind.kind, (new or old)["metadata"]["name"]))

        known = len(self.writes)
        ctx.cache.reflector(kind).subscribe(changed)
        del self.writes[known:]  # existing objects are replayed

    async def _node(self):
        moved = False
        for kind in (JOB, DEPLOYMENT):
            for obj in (await self.client.list(kind, self.namespace)).items:
                name = obj["metadata"]["name"]
                if name in self.held:
                    continue
                if is_terminating(obj):
                    await self.gone(kind, name)
                elif kind == JOB and not obj.get("status", {}).get("conditions"):
                    await self._set_status(kind, name, finished_job_status(failed=name in self.failing))
                elif kind == DEPLOYMENT and not rolled_out(obj):
                    await self._set_status(kind, name, rolled_out_status(obj))
                else:
                    continue
                moved = True
        return moved

    async def _set_status(self, kind, name, status):
        await self.client.patch(kind, self.key(name), {"status": status}, subresource="status")

    async def state(self):
        """Everything that must be the same after a crash."""
        found = {kind.kind: await self.names(kind) for kind in OWNED}
        for kind in (CINDER, BACKEND, BACKUP_BACKEND):
            for obj in (await self.client.list(kind, self.namespace)).items:
                status, meta = obj["status"], obj["metadata"]
                conditions = {item["type"]: (item["status"], item["reason"]) for item in status["conditions"]}
                status.get("backupTarget", {}).pop("uid", None)
                found[meta["name"]] = (
                    {**status, "conditions": conditions},
                    meta.get("annotations") or {},
                    meta.get("finalizers"),
                )
        for obj in (await self.client.list(DEPLOYMENT, self.namespace)).items:
            found[DEPLOYMENT.kind, obj["metadata"]["name"]] = (obj["metadata"]["generation"], obj["spec"]["template"])
        return found


@contextlib.asynccontextmanager
async def with_stub(client):
    api = StubApi()
    async with TestServer(api.application()) as stub:
        yield Harness(client, stub_port=stub.port, api=api)


async def deploy(client):
    for kind in (CINDER_KIND, BACKEND_KIND, BACKUP_KIND):
        await client.create(CRDS, kind.crd())
        await established(client, kind)
    for obj in (*example("cinder/10-secrets.yaml"), *example("cinder/40-cinder.yaml")):
        await client.create({"Namespace": NAMESPACES, "Secret": SECRET, "Cinder": CINDER}[obj["kind"]], obj)
    async with with_stub(client) as harness:
        await harness.drive()


async def with_storage(client):
    """A step for `deployed` that adds the backends rbd-a and nfs-a, and the backup backend vault."""
    async with with_stub(client) as harness:
        await harness.store_key()
        await harness.attach("rbd-a", "rbd")
        await harness.attach("nfs-a")
        await harness.add_backup_target()
        await harness.drive()


@contextlib.asynccontextmanager
async def deployed(folder, *further_steps):
    """The example's Cinder, ready and without backends."""
    async with prepared_apiserver(folder, deploy, *further_steps) as client, with_stub(client) as harness:
        yield harness


def copies(folder, prepare):
    """Return a function that opens a new copy of the harness that `prepare` leaves."""
    numbers = itertools.count()

    async def step(client):
        async with with_stub(client) as harness:
            await prepare(harness)

    return lambda: deployed(folder / str(next(numbers)), step)
