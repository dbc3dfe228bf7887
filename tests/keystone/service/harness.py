"""The embedded API server with a simulated node and a stub Identity API. Writes wait for the cache."""

import asyncio
import contextlib
import itertools
import socket
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from aiohttp import web
from aiohttp.abc import AbstractResolver, ResolveResult
from pydantic import ValidationError
from tests.crashpoints import Fence, cached_context, reconcile_until_stable
from tests.e2e.cloud import Cloud
from tests.e2e.example import NO_SCHEDULED_WORK
from tests.keystone.service import directory_jobs, given
from tests.real.prepared_apiserver import prepared_apiserver

from moorage.core.meta import JsonObject, Key, ResourceType, key_of
from moorage.http.sessions import Sessions
from moorage.keystone.backend.rollout.identity_gate import gate
from moorage.keystone.backend.rollout.inputs import untested_approval
from moorage.keystone.service.controller import build_controller
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND
from moorage.kube.client import Client
from moorage.kube.errors import NotFound
from moorage.kube.resources import CRDS, NAMESPACES
from moorage.openstack.kinds import DEPLOYMENT, JOB, OWNED, POD, SECRET, SERVICE
from moorage.runtime.context import ReconcileContext
from moorage.runtime.diff import merge_patch
from moorage.runtime.projection import rolled_out
from moorage.runtime.spec import Event
from moorage.schema.kind import Kind

CREATED = "2026-11-29T11:00:00Z"


class LoopbackResolver(AbstractResolver):
    """Resolves every name to one loopback port."""

    def __init__(self, port: int) -> None:
        self.port = port

    async def resolve(self, host: str, port: int = 0, family: Any = socket.AF_INET) -> list[ResolveResult]:
        found: ResolveResult = {
            "hostname": host, "host": "127.0.0.1", "port": self.port, "family": socket.AF_INET,
            "proto": 0, "flags": socket.AI_NUMERICHOST,
        }  # fmt: skip
        return [found]

    async def close(self) -> None:
        """There is nothing to close."""


@dataclass
class StubApi:
    """A stub Identity API that responds to GET /v3 with `status`, and aborts requests whose path contains `drops`."""

    status: int = 200
    requests: int = 0
    port: int = 0
    drops: str = ""
    _runner: web.AppRunner | None = None

    async def start(self) -> None:
        app = web.Application()
        app.router.add_get("/v3", self._version_document)
        app.router.add_get("/v3/{rest:.*}", self._not_found)
        self._runner = web.AppRunner(app)
        await self._runner.setup()
        site = web.TCPSite(self._runner, "127.0.0.1", 0)
        await site.start()
        self.port = self._runner.addresses[0][1]

    async def _version_document(self, _: web.Request) -> web.Response:
        self.requests += 1
        return web.Response(status=self.status)

    async def _not_found(self, request: web.Request) -> web.Response:
        if self.drops and self.drops in request.path:
            assert request.transport is not None
            request.transport.abort()
        return web.Response(status=404)

    async def stop(self) -> None:
        if self._runner is not None:
            await self._runner.cleanup()


@dataclass
class KeystoneHarness:
    """One namespace of an API server, with the stub Identity API and the recorded events."""

    client: Client
    stub: StubApi
    namespace: str
    events: list[Event] = field(default_factory=list)
    jobs_fail: bool = False
    later: timedelta = timedelta()
    pods_ready: bool = True
    published: dict[tuple[Key, str], str] = field(default_factory=dict)
    running: tuple[str, ...] = ()
    """Names of Jobs that do not finish."""

    @property
    def key(self) -> Key:
        return Key(self.namespace, "keystone")

    async def keystone(self) -> JsonObject:
        return await self.client.get(KIND.resource, self.key)

    async def conditions(self) -> dict[str, tuple[str, str]]:
        """Status and reason by type."""
        found = (await self.keystone()).get("status", {}).get("conditions", ())
        return {item["type"]: (item["status"], item["reason"]) for item in found}

    async def put(self, rt: ResourceType, obj: JsonObject) -> JsonObject:
        """Create an object in the namespace, with the status that it carries."""
        meta = {**obj["metadata"], "namespace": self.namespace}
        meta.pop("uid", None)
        meta.pop("resourceVersion", None)
        whole = {**obj, "metadata": meta}
        created = await self.client.create(rt, whole)
        if "status" in obj:
            return await self.client.patch(
                rt, Key(self.namespace, meta["name"]), {"status": obj["status"]}, subresource="status"
            )
        return created

    async def delete(self) -> JsonObject:
        """Delete the Keystone and wait until its children are gone. Return a manifest that recreates it."""
        stored = await self.keystone()
        await self.client.delete(KIND.resource, self.key, propagation="Foreground")
        await Cloud(self.client, self.namespace).gone(KIND.resource, self.key.name, limit=30)
        return {"metadata": {"name": self.key.name}, "spec": stored["spec"]}

    async def drive(self, fence: Fence | None = None) -> None:
        """Alternate a newly started controller and the simulated node until neither changes anything."""
        guard = fence or Fence()
        ours = build_controller()
        async with cached_context(self.client, [ours], guard) as ctx:
            await ctx.http.close()
            ctx.http = Sessions(resolver=LoopbackResolver(self.stub.port))
            ctx.clock = lambda: datetime.now(UTC) + self.later
            ctx.published = self.published
            try:
                for _ in range(30):
                    await self.approve_backends(ctx)
                    await reconcile_until_stable(ours, ctx, self.key, events=self.events)
                    if not await self.node(ctx) and not await self.approve_backends(ctx):
                        return
            finally:
                ctx.probes.stop()
                await asyncio.shield(ctx.http.close())  # a simulated crash also cancels this task
        raise AssertionError("the reconcile does not converge")

    async def approve_backends(self, ctx: ReconcileContext) -> bool:
        """Approve, without probes, the backends that no controller reconciles. Return whether any approval changed."""
        changed = False
        for obj in (await self.client.list(BACKEND.resource, self.namespace)).items:
            status = obj.get("status") or {}
            if status.get("observedGeneration", 0) > 0:
                continue

            with contextlib.suppress(ValidationError):
                backend = gate(BACKEND.parse(obj)).backend
                await _load_secrets(ctx)
                approved = untested_approval(ctx, backend)
                if approved != status.get("approved"):
                    patch = merge_patch({"approved": status.get("approved") or {}}, {"approved": approved})
                    await self._status(ctx, BACKEND.resource, obj, patch)
                    changed = True
        return changed

    async def node(self, ctx: ReconcileContext) -> bool:
        """Finish Jobs, deletions and rollouts. Return whether there was anything to do."""
        moved = False
        for job in (await self.client.list(JOB, self.namespace)).items:
            if job["metadata"].get("deletionTimestamp"):
                await self._finish_deletion(ctx, JOB, job)
                moved = True
            elif not (job.get("status") or {}).get("conditions") and job["metadata"]["name"] not in self.running:
                await self._finish_job(ctx, job)
                moved = True
        for rt in (DEPLOYMENT, SERVICE):
            for item in (await self.client.list(rt, self.namespace)).items:
                if item["metadata"].get("deletionTimestamp"):
                    await self._finish_deletion(ctx, rt, item)
                    moved = True
        for item in (await self.client.list(DEPLOYMENT, self.namespace)).items:
            if self.pods_ready and not rolled_out(item):
                await self._status(ctx, DEPLOYMENT, item, rolled_out_status(item))
                moved = True
        return moved

    async def _finish_job(self, ctx: ReconcileContext, job: JsonObject) -> None:
        if self.jobs_fail or not directory_jobs.is_directory_trial(job):
            await self._status(ctx, JOB, job, finished_job_status(failed=self.jobs_fail))
            return

        await finish_job(self.client, job, *await directory_jobs.result_of(self.client, job))
        await until_cached(ctx, JOB, lambda: _version(ctx.cache.peek(JOB, key_of(job))) > _version(job))

    async def _finish_deletion(self, ctx: ReconcileContext, rt: ResourceType, obj: JsonObject) -> None:
        key = Key(self.namespace, obj["metadata"]["name"])
        with contextlib.suppress(NotFound):
            await self.client.patch(rt, key, {"metadata": {"finalizers": None}})
        uid = obj["metadata"]["uid"]
        await until_cached(ctx, rt, lambda: (ctx.cache.peek(rt, key) or {}).get("metadata", {}).get("uid") != uid)

    async def _status(self, ctx: ReconcileContext, rt: ResourceType, obj: JsonObject, status: JsonObject) -> None:
        key = Key(self.namespace, obj["metadata"]["name"])
        answer = await self.client.patch(rt, key, {"status": status}, subresource="status")
        version = int(answer["metadata"]["resourceVersion"])
        await until_cached(ctx, rt, lambda: _version(ctx.cache.peek(rt, key)) >= version)

    async def state(self) -> JsonObject:
        """The observable state without random values: conditions, children, mounted volumes and key indexes."""
        found: JsonObject = {"conditions": await self.conditions()}
        for rt in OWNED:
            items = (await self.client.list(rt, self.namespace)).items
            found[rt.kind] = sorted(item["metadata"]["name"] for item in items)
        deployment = await self.client.get(DEPLOYMENT, self.key)
        found["volumes"] = deployment["spec"]["template"]["spec"]["volumes"]
        for name in ("fernet", "credential"):
            secret = await self.client.get(SECRET, Key(self.namespace, f"keystone-{name}-keys"))
            found[name] = sorted(secret["data"])
        return found


def _version(obj: JsonObject | None) -> int:
    return int(obj["metadata"]["resourceVersion"]) if obj else 0


async def finish_job(client, job, exit_code, message=""):
    meta, template = job["metadata"], job["spec"]["template"]
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": meta["name"], "uid": meta["uid"], "controller": True}
    metadata = {**template["metadata"], "name": meta["uid"], "namespace": meta["namespace"], "ownerReferences": [owner]}
    pod = await client.create(POD, {**template, "metadata": metadata})

    state = {"terminated": {"exitCode": exit_code, "message": message}}
    container = {"name": "trial", "state": state, "image": "x", "imageID": "x", "ready": False, "restartCount": 0}
    status = {"phase": "Failed" if exit_code else "Succeeded", "containerStatuses": [container]}
    await client.patch(POD, key_of(pod), {"status": status}, subresource="status")
    await client.patch(JOB, key_of(job), {"status": finished_job_status(failed=bool(exit_code))}, subresource="status")


def finished_job_status(*, failed: bool) -> JsonObject:
    """The status of a finished Job, in a form that kube-apiserver accepts."""
    now = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
    common = {"status": "True", "lastTransitionTime": now, "lastProbeTime": now, "reason": "x", "message": "x"}
    if failed:
        kinds = ("FailureTarget", "Failed")
        return {"startTime": CREATED, "failed": 1, "conditions": [{**common, "type": kind} for kind in kinds]}
    kinds = ("SuccessCriteriaMet", "Complete")
    conditions = [{**common, "type": kind} for kind in kinds]
    return {"startTime": CREATED, "completionTime": CREATED, "succeeded": 1, "conditions": conditions}


def rolled_out_status(deployment: JsonObject) -> JsonObject:
    count = deployment["spec"]["replicas"]
    names = ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas")
    return {"observedGeneration": deployment["metadata"]["generation"], **dict.fromkeys(names, count)}


async def until_cached(ctx: ReconcileContext, rt: ResourceType, holds: Any) -> None:
    """Wait until `holds` is true, checking after each change to the cache of `rt`."""
    changed = asyncio.Event()
    end = ctx.cache.reflector(rt).subscribe(lambda _old, _new: changed.set())
    try:
        while not holds():
            changed.clear()
            async with asyncio.timeout(30):
                await changed.wait()
    finally:
        end()


@contextlib.asynccontextmanager
async def api_server(folder: Path) -> AsyncIterator[Client]:
    """Start an API server with the Keystone CRDs, and yield an administrator's client."""
    async with prepared_apiserver(folder, _prepare) as client:
        yield client


async def _prepare(client: Client) -> None:
    for kind in (KIND, BACKEND):
        await client.create(CRDS, kind.crd())
        await established(client, kind)


@contextlib.asynccontextmanager
async def keystone_harness(
    client: Client, namespace: str, *, finalizers: Sequence[str] = (), spec: JsonObject | None = None
) -> AsyncIterator[KeystoneHarness]:
    """Create a namespace with the user's Secrets and a Keystone. `spec` overrides the minimal spec."""
    await client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}})
    async with _with_stub(client, namespace) as found:
        for item in given.USER_SECRETS:
            await found.put(SECRET, given.secret(item["name"], item["data"]))
        wire = KIND.to_wire(given.keystone(NO_SCHEDULED_WORK | (spec or {})))
        wire["metadata"] = {"name": "keystone", "finalizers": list(finalizers)}
        await found.put(KIND.resource, wire)
        yield found


@contextlib.asynccontextmanager
async def _with_stub(client: Client, namespace: str) -> AsyncIterator[KeystoneHarness]:
    """A harness for an existing namespace, with a new stub."""
    stub = StubApi()
    await stub.start()
    try:
        yield KeystoneHarness(client, stub, namespace)
    finally:
        await stub.stop()


def harness_factory(
    folder: Path, created: Callable[[Client], AbstractAsyncContextManager[KeystoneHarness]]
) -> Callable[[], AbstractAsyncContextManager[KeystoneHarness]]:
    """Run the set-up once, and return a function that starts a new harness on a copy of its data."""
    count, names = itertools.count(), []

    async def prepare(client: Client) -> None:
        await _prepare(client)
        async with created(client) as first:
            names.append(first.namespace)

    @contextlib.asynccontextmanager
    async def copied() -> AsyncIterator[KeystoneHarness]:
        async with (
            prepared_apiserver(folder / str(next(count)), prepare) as client,
            _with_stub(client, names[0]) as found,
        ):
            yield found

    return copied


async def established(client: Client, kind: Kind[Any]) -> None:
    """Wait until a CRD is served."""
    name = kind.resource.group_resource
    stored = await client.get(CRDS, Key("", name))
    if _is_established(stored):
        return
    since = stored["metadata"]["resourceVersion"]
    async for event in client.watch(CRDS, since=since, fields=f"metadata.name={name}"):
        if _is_established(event.object):
            return


def _is_established(crd: JsonObject) -> bool:
    conditions = (crd.get("status") or {}).get("conditions") or ()
    return any(c["type"] == "Established" and c["status"] == "True" for c in conditions)


async def _load_secrets(ctx: ReconcileContext) -> None:
    secrets = ctx.cache.reflector(SECRET)
    await secrets.load(secrets.stubs(lambda _obj: True))
