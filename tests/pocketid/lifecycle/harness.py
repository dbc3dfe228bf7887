"""A namespace on the embedded API server with a PocketIDInstance backed by a fake Pocket-ID.

The instance's status is written directly, so that these tests exercise a single controller.
"""

import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.crashpoints import cached_context, reconcile_until_stable
from tests.fakes.pocketid import API_KEY, Fake, serving
from tests.pocketid.base_harness import BaseHarness, create_namespace, decoded_data, install_crds
from tests.real.prepared_apiserver import prepared_apiserver

from moorage.core.meta import JsonObject, Key
from moorage.core.outcome import Done, Outcome
from moorage.kube.client import Client
from moorage.kube.resources import SECRETS
from moorage.pocketid import SYSTEM
from moorage.pocketid.types.references import READY
from moorage.runtime.context import ReconcileContext
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import ControllerSpec, Event
from moorage.schema.kind import Kind

NAMESPACE = "pocket-id"
INSTANCE_NAMESPACE = "identity"
"""The instance's namespace in `tenant_harness`."""
_KINDS: dict[str, Kind[Any]] = {kind.kind.removeprefix("PocketID"): kind for kind in SYSTEM.kinds}


@dataclass
class Harness(BaseHarness):
    """An API server, a fake Pocket-ID and the controller under test."""

    client: Client
    fake: Fake
    controller: ControllerSpec[Any, Any]
    url: str = ""
    namespace = NAMESPACE

    @contextlib.asynccontextmanager
    async def context(self, fence: Any = None) -> AsyncIterator[ReconcileContext]:
        """Yield the context of a newly started operator."""
        async with cached_context(self.client, [self.controller], fence or (lambda: None)) as ctx:
            yield ctx

    async def settle(self, name: str, events: list[Event] | None = None) -> Outcome:
        """Reconcile until stable, in a newly started operator."""
        async with self.context() as ctx:
            return await reconcile_until_stable(self.controller, ctx, Key(NAMESPACE, name), events=events)

    async def reconcile_once(self, name: str) -> Outcome:
        """Reconcile once, in a newly started operator."""
        async with self.context() as ctx:
            return await Reconciler(self.controller, ctx)(Key(NAMESPACE, name))

    async def steady_state_requests(self, reconciler: Reconciler[Any, Any], name: str) -> list[str]:
        """Reconcile a converged object, assert that Kubernetes gets no write, and return the requests to Pocket-ID."""
        self.fake.journal.clear()
        self.client.calls.clear()
        assert isinstance(await reconciler(Key(NAMESPACE, name)), Done)
        assert [call for call in self.client.calls if call[0] not in ("GET", "WATCH")] == []
        return self.fake.journal.calls()

    # --- user actions

    async def create(self, kind: str, name: str, /, **spec: Any) -> JsonObject:
        """Create an object of a kind such as "UserGroup"."""
        rt = _KINDS[kind].resource
        meta = {"name": name, "namespace": NAMESPACE}
        body = {"apiVersion": rt.api_version, "kind": rt.kind, "metadata": meta, "spec": spec}
        return await self.client.create(rt, body)

    async def edit(self, kind: str, name: str, /, **spec: Any) -> None:
        """Patch the spec. None removes a field."""
        await self.client.patch(_KINDS[kind].resource, Key(NAMESPACE, name), {"spec": spec})

    async def annotate(self, kind: str, name: str, **annotations: str) -> None:
        await self.annotate_object(_KINDS[kind].resource, name, annotations)

    async def set_status(self, kind: str, name: str, /, **status: Any) -> None:
        """Patch an object's status, as its own controller would."""
        rt = _KINDS[kind].resource
        await self.client.patch(rt, Key(NAMESPACE, name), {"status": status}, subresource="status")

    async def stored(self, kind: str, name: str) -> JsonObject | None:
        """Return the object, or None if it does not exist."""
        return await self.get(_KINDS[kind].resource, name)

    async def delete(self, kind: str, name: str) -> None:
        await self.client.delete(_KINDS[kind].resource, Key(NAMESPACE, name))

    async def secret_data(self, name: str) -> dict[str, str]:
        return decoded_data(await self.client.get(SECRETS, Key(NAMESPACE, name)))

    # --- the instance

    async def create_instance(self, name: str = "main", url: str = "", **labels: str) -> None:
        """Create a Ready instance for the fake."""
        rt = _KINDS["Instance"].resource
        meta = {"name": name, "namespace": NAMESPACE, "labels": labels}
        spec: JsonObject = {
            "external": {"url": url or self.url, "apiKeySecretRef": {"name": "api-key", "key": "token"}}
        }
        spec |= {"allowedNamespaces": ["*"]}
        await self.client.create(rt, {"apiVersion": rt.api_version, "kind": rt.kind, "metadata": meta, "spec": spec})
        await self.set_instance_ready(name, url=url)

    async def upgrade(self, version: str) -> None:
        self.fake.upgrade(version)
        await self.set_instance_ready()

    async def assert_resync_only_reads(self, name: str) -> None:
        self.fake.journal.clear()
        await self.reconcile_once(name)
        assert self.fake.journal.writes() == []

    async def set_instance_ready(self, name: str = "main", *, up: bool = True, url: str = "") -> None:
        """Write the instance's Ready condition and URL."""
        await self.set_status(
            "Instance", name, version=self.fake.version, url=url or self.url, conditions=condition(up)
        )


def condition(up: bool = True, reason: str = "Ready") -> list[JsonObject]:
    """Build a list with one Ready condition."""
    fields = {"type": READY, "status": "True" if up else "False", "reason": reason, "message": "set by the test"}
    return [{**fields, "lastTransitionTime": "2026-01-01T00:00:00Z"}]


def ready_status(obj: JsonObject | None) -> str:
    """`Status/Reason` of Ready."""
    found = [item for item in ((obj or {}).get("status") or {}).get("conditions") or () if item["type"] == READY]
    return f"{found[0]['status']}/{found[0]['reason']}" if found else ""


def ready_message(obj: JsonObject | None) -> str:
    """The message of Ready."""
    found = [item for item in ((obj or {}).get("status") or {}).get("conditions") or () if item["type"] == READY]
    return str(found[0]["message"]) if found else ""


@contextlib.asynccontextmanager
async def harness(folder: Path, controller: ControllerSpec[Any, Any], version: str = "") -> AsyncIterator[Harness]:
    """Yield a harness with a Ready instance in the objects' namespace."""
    fake = Fake(version)
    async with prepared_apiserver(folder, prepare) as client, serving(fake) as url:
        created = Harness(client, fake, controller, url)
        await created.set_secret("api-key", token=API_KEY)
        await created.create_instance()
        yield created


@contextlib.asynccontextmanager
async def tenant_harness(
    folder: Path, controller: ControllerSpec[Any, Any], version: str = ""
) -> AsyncIterator[Harness]:
    """Yield a harness whose instance is in another namespace, and allows but does not trust the objects' namespace."""
    async with harness(folder, controller, version) as created:
        instance = _KINDS["Instance"].resource
        await created.client.delete(instance, Key(NAMESPACE, "main"))
        await create_namespace(created.client, INSTANCE_NAMESPACE)
        meta = {"name": "api-key", "namespace": INSTANCE_NAMESPACE}
        key = {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "stringData": {"token": API_KEY}}
        await created.client.create(SECRETS, key)
        external = {"url": created.url, "apiKeySecretRef": {"name": "api-key", "key": "token"}}
        spec = {"external": external, "allowedNamespaces": [NAMESPACE]}
        body = {
            "apiVersion": instance.api_version,
            "kind": instance.kind,
            "metadata": {"name": "main", "namespace": INSTANCE_NAMESPACE},
        }
        await created.client.create(instance, {**body, "spec": spec})
        status = {"version": created.fake.version, "url": created.url, "conditions": condition()}
        await created.client.patch(instance, Key(INSTANCE_NAMESPACE, "main"), {"status": status}, subresource="status")
        yield created


async def prepare(client: Client) -> None:
    await install_crds(client, SYSTEM.kinds)
    await create_namespace(client, NAMESPACE)
