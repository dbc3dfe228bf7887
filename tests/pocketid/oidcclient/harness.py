"""A namespace on the embedded API server with an instance attached to a fake Pocket-ID over HTTP.

Only the instance and clients are reconciled. Groups and APIs are created directly, to isolate the client controller.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import aiohttp
from tests.crashpoints import Fence, cached_context, reconcile_until_stable
from tests.fakes.pocketid import Fake, serving
from tests.fakes.pocketid.model import Api, Group, Permission
from tests.fakes.pocketid.model import Client as ServerClient
from tests.fakes.pocketid.probes import machine_token
from tests.pocketid.base_harness import BaseHarness, create_namespace, decoded_data, install_crds
from tests.real.prepared_apiserver import prepared_apiserver
from tests.waiting import until

from moorage.core.meta import JsonObject, Key, key_of
from moorage.core.outcome import Outcome
from moorage.kube.client import Client
from moorage.kube.resources import SECRETS
from moorage.pocketid.instance.controller import CONTROLLER as INSTANCE_CONTROLLER
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.pocketid.types.usergroup import KIND as USER_GROUP
from moorage.runtime.context import ReconcileContext
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

NAMESPACE = "apps"
KEY = Key(NAMESPACE, "wiki")
INSTANCE_KEY = Key(NAMESPACE, "pocketid")
SECRET = "wiki-oidc-credentials"
KINDS = (INSTANCE, USER_GROUP, API, KIND)
CALLBACK = "https://wiki.example.org/cb"
SETTINGS = {
    "name": "wiki",
    "description": "",
    "callbackURLs": ["https://ui.example.org/cb"],
    "logoutCallbackURLs": [],
    "isPublic": False,
    "pkceEnabled": False,
    "requiresReauthentication": False,
    "requiresPushedAuthorizationRequests": False,
    "skipConsent": False,
    "launchURL": None,
    "isGroupRestricted": False,
    "accessTokenDurationMinutes": 60,
    "refreshTokenDurationMinutes": 43200,
    "backchannelLogoutURL": "",
    "federatedIdentities": [],
}
DECLARED = "a-declared-secret-0123456789"


@dataclass
class Harness(BaseHarness):
    """An API server, a fake Pocket-ID and the clock that the operator uses."""

    client: Client
    fake: Fake
    url: str
    events: list[Event] = field(default_factory=list)
    ahead: timedelta = timedelta(0)
    stopped: datetime | None = None
    tolerated_secrets: frozenset[str] = frozenset()
    """Undeclared secrets that stay valid because they are indistinguishable from the stored one."""
    namespace = NAMESPACE

    # --- time

    def now(self) -> datetime:
        """Return the operator's time."""
        return (self.stopped or datetime.now(UTC)) + self.ahead

    def advance(self, **span: float) -> None:
        """Advance the operator's and the server's clocks. Takes the arguments of timedelta."""
        passed = timedelta(**span)
        self.ahead += passed
        self.fake.clock.offset += passed.total_seconds()

    def set_time(self, to: str) -> None:
        """Stop the operator's clock at a UTC time, so that a slow reconcile cannot cross a deadline."""
        self.stopped = datetime.now(UTC)
        self.advance(seconds=(datetime.fromisoformat(to).replace(tzinfo=UTC) - self.now()).total_seconds())

    # --- operator actions

    @contextlib.asynccontextmanager
    async def context(self, fence: Any = None) -> AsyncIterator[ReconcileContext]:
        """Yield the context of a newly started operator."""
        async with cached_context(self.client, [INSTANCE_CONTROLLER, CONTROLLER], fence or (lambda: None)) as ctx:
            ctx.clock = self.now
            yield ctx

    async def settle(self, key: Key = KEY) -> Outcome:
        """Reconcile until stable, in a newly started operator."""
        async with self.context() as ctx:
            return await reconcile_until_stable(CONTROLLER, ctx, key, events=self.events)

    async def reconcile_once(self, key: Key = KEY) -> Outcome:
        """Reconcile once, in a newly started operator."""
        async with self.context() as ctx:
            return await Reconciler(CONTROLLER, ctx, lambda _ref, event: self.events.append(event))(key)

    async def run_until_crash(self, fence: Fence, key: Key = KEY) -> None:
        """Reconcile the client in a newly started operator, until it converges or the fence kills it."""
        if not await self.exists(key):
            return

        async def run() -> None:
            async with self.context(fence) as ctx:
                await sync_cache(self, ctx)
                await reconcile_until_stable(CONTROLLER, ctx, key, events=self.events)

        work, killed = asyncio.ensure_future(run()), asyncio.ensure_future(fence.killed.wait())
        await asyncio.wait({work, killed}, return_when=asyncio.FIRST_COMPLETED)
        for task in (work, killed):
            task.cancel()
        await asyncio.gather(work, killed, return_exceptions=True)

    async def reconcile_instance(self, key: Key = INSTANCE_KEY) -> Outcome:
        """Reconcile the instance until it is stable."""
        async with self.context() as ctx:
            return await reconcile_until_stable(INSTANCE_CONTROLLER, ctx, key)

    # --- user actions

    async def create(self, resource_name: str = KEY.name, **spec: Any) -> JsonObject:
        """Create a PocketIDOIDCClient."""
        return await self.client.create(
            KIND.resource, resource(KIND, resource_name, {"callbackUrls": [CALLBACK], **spec})
        )

    async def edit(self, resource_name: str = KEY.name, **spec: Any) -> None:
        """Patch the spec. None removes a field."""
        await self.client.patch(KIND.resource, Key(NAMESPACE, resource_name), {"spec": spec})

    async def annotate(self, **annotations: str) -> None:
        await self.annotate_object(KIND.resource, KEY.name, annotations)

    async def create_instance(self, name: str = INSTANCE_KEY.name, url: str = "", **spec: Any) -> None:
        """Create an external instance that all namespaces may use, by default for the fake."""
        ref = {"name": "pocketid-key", "key": "token"}
        desired = {"external": {"url": url or self.url, "apiKeySecretRef": ref}, "allowedNamespaces": ["*"], **spec}
        await self.client.create(INSTANCE.resource, resource(INSTANCE, name, desired))

    async def create_group(
        self, name: str, *, clients: tuple[str, ...] = (), made: bool = True, ready: bool = True
    ) -> str:
        """Create a reconciled PocketIDUserGroup, and return its ID in Pocket-ID."""
        listed = [{"name": item} for item in clients]
        await self.client.create(
            USER_GROUP.resource, resource(USER_GROUP, name, {"allowedOIDCClients": listed} if listed else {})
        )
        if not made:
            return ""
        id = self.add_server_group(name)
        await self.set_status(USER_GROUP, name, {"groupID": id}, ready=ready)
        return id

    def add_server_group(self, name: str) -> str:
        """Add a group directly to Pocket-ID, and return its ID."""
        found = Group(name, name, self.fake.clock.now())
        self.fake.store.groups[found.id] = found
        return found.id

    async def create_api(self, name: str, audience: str, *permissions: str, ready: bool = True) -> str:
        """Create a reconciled PocketIDAPI, and return its ID in Pocket-ID."""
        created = Api(name, audience, self.fake.clock.now(), [Permission(key, key, "") for key in permissions])
        self.fake.store.apis[created.id] = created
        await self.client.create(API.resource, resource(API, name, {"resource": audience}))
        listed = [{"id": item.id, "key": item.key, "name": item.name} for item in created.permissions]
        await self.set_status(
            API, name, {"apiID": created.id, "resource": audience, "permissions": listed}, ready=ready
        )
        return created.id

    async def set_status(self, kind: Any, name: str, status: JsonObject, *, ready: bool) -> None:
        """Patch an object's status, as its own controller would."""
        whole = {**status, "conditions": [condition(ready)]}
        await self.client.patch(kind.resource, Key(NAMESPACE, name), {"status": whole}, subresource="status")

    # --- current state

    async def exists(self, key: Key) -> bool:
        return any(key_of(item) == key for item in (await self.client.list(KIND.resource)).items)

    async def stored(self, name: str = KEY.name) -> JsonObject | None:
        """Return the client resource, or None if it does not exist."""
        return await self.get(KIND.resource, name)

    async def status(self, name: str = KEY.name) -> JsonObject:
        found = await self.stored(name)
        return (found or {}).get("status") or {}

    async def ready_status(self, name: str = KEY.name) -> tuple[str, str]:
        """`Status/Reason` and message of Ready."""
        (ready_status,) = (await self.status(name)).get("conditions") or [{"status": "", "reason": "", "message": ""}]
        return f"{ready_status['status']}/{ready_status['reason']}", ready_status["message"]

    async def credentials(self, name: str = SECRET) -> dict[str, str]:
        """Return a credentials Secret's decoded data, or {} if it does not exist."""
        return decoded_data(await self.get(SECRETS, name))

    async def annotations(self, name: str = SECRET) -> dict[str, str]:
        found = await self.client.get(SECRETS, Key(NAMESPACE, name))
        return found["metadata"].get("annotations") or {}

    def server_client(self, id: str | None = None) -> Any:
        """Return a client in Pocket-ID. Without an ID, there must be exactly one."""
        if id is not None:
            return self.fake.store.clients[id]
        (only,) = self.fake.store.clients.values()
        return only

    async def login(self, id: str, secret: str) -> int:
        """Return the token endpoint's HTTP status for a client_credentials grant."""
        return await self.token(id, secret)

    async def token(self, id: str, secret: str, **form: str) -> int:
        """Like `login`, with extra form fields such as `resource` and `scope`."""
        async with aiohttp.ClientSession() as http:
            return (await machine_token(http, self.url, id, secret, **form)).status

    async def create_and_regenerate(self) -> tuple[str, str]:
        """Create a client, regenerate its secret with an overlap, and return the old and new secrets."""
        await self.create(clientSecretOverlap="1h")
        await self.settle()
        first = await self.verified_secret()
        await self.annotate(regenerate_client_secret="true")
        await self.settle()
        return first, await self.verified_secret()

    async def verified_secret(self, name: str = SECRET) -> str:
        """Assert that the stored client secret authenticates, and return it."""
        found = await self.credentials(name)
        assert await self.login(found["client_id"], found["client_secret"]) == 200
        return found["client_secret"]

    def server_writes(self) -> list[str]:
        """Every write at the server, such as `UPDATE clients/wiki`."""
        return [item.call for item in self.fake.journal.writes()]


def resource(kind: Any, name: str, spec: JsonObject) -> JsonObject:
    meta = {"name": name, "namespace": NAMESPACE}
    return {"apiVersion": kind.resource.api_version, "kind": kind.kind, "metadata": meta, "spec": spec}


@contextlib.asynccontextmanager
async def harness(folder: Path, fake: Fake | None = None) -> AsyncIterator[Harness]:
    """Yield a harness with a Ready instance."""
    found = fake or Fake()
    async with prepared_apiserver(folder, _prepare) as client, serving(found) as url:
        created = Harness(client, found, url)
        await created.set_secret("pocketid-key", token=found.api_key)
        await created.create_instance()
        await created.reconcile_instance()
        found.journal.clear()
        yield created


async def _prepare(client: Client) -> None:
    await install_crds(client, KINDS)
    await create_namespace(client, NAMESPACE)


def condition(ready: bool = True) -> JsonObject:
    """Build a Ready condition."""
    ready_condition = {"type": "Ready", "status": "True" if ready else "False", "reason": "x", "message": ""}
    return {**ready_condition, "lastTransitionTime": "2026-01-01T00:00:00Z"}


async def sync_cache(env: Harness, ctx: ReconcileContext) -> None:
    """Wait until the cache holds what the server holds, which the garbage collector may still be changing."""

    def versions(items):
        return {(item["metadata"]["name"], item["metadata"]["resourceVersion"]) for item in items}

    async def is_current(rt):
        stored = versions((await env.client.list(rt)).items)
        return stored == versions(ctx.cache.reflector(rt).peek_all())

    for rt in (*(kind.resource for kind in KINDS), SECRETS):
        await until(lambda rt=rt: is_current(rt))


def add_server_client(env: Harness, id: str, **settings: object) -> ServerClient:
    """Add a client that was created manually in Pocket-ID."""
    created = ServerClient(id, {**SETTINGS, **settings})
    env.fake.store.clients[id] = created
    return created


async def create_ready_client(env: Harness, **spec: Any) -> str:
    """Create a Ready client, and return its stored secret."""
    await env.create(**spec)
    await env.settle()
    env.fake.journal.clear()
    return await env.verified_secret()


async def rejected(env: Harness, value: str) -> bool:
    """Whether the token endpoint refuses a secret."""
    return await env.login(env.server_client().id, value) == 401


def group_restriction(env: Harness) -> tuple[bool, set[str]]:
    """Return whether the client is restricted in Pocket-ID, and its group IDs."""
    found: Any = env.server_client()
    return found.settings["isGroupRestricted"], set(found.groups)
