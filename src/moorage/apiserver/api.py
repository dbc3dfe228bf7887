"""The server components that every request handler receives."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Protocol

from moorage.apiserver import views
from moorage.apiserver.admission import Webhooks
from moorage.apiserver.apply import TypeMap
from moorage.apiserver.auth.tokens import Tokens
from moorage.apiserver.offload import Offloader
from moorage.apiserver.registry import Registry
from moorage.apiserver.request import Request, Response
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.shape_cache import ShapeCache
from moorage.apiserver.storage.watch_cache import Entry, WatchCache
from moorage.apiserver.watcher import Watcher
from moorage.core.meta import JsonObject
from moorage.core.timestamps import utc_now


class Reviewer(Protocol):
    """Evaluates token and access reviews."""

    async def create(self, api: Api, request: Request, served: ServedType) -> Response: ...


Check = Callable[[Request, ServedType, JsonObject, JsonObject | None], None]


@dataclass(slots=True)
class Api:
    """One server's components.

    Attributes:
        allocate: assigns and reserves Service addresses.
        check_escalation: raises 403 if a role would grant more than its author has.
    """

    watch_cache: WatchCache
    registry: Registry
    data_dir: Path
    tokens: Tokens
    reviews: Reviewer
    admission: Webhooks
    allocate: Callable[[ServedType, JsonObject], AbstractContextManager[None]]
    check_escalation: Check
    clock: Callable[[], datetime] = utc_now
    type_maps: dict[ServedType, TypeMap] = field(default_factory=dict)
    created: ShapeCache = field(default_factory=ShapeCache)
    offload: Offloader = field(default_factory=Offloader)
    watchers: set[Watcher] = field(default_factory=set)
    most_watchers: int = 1000
    most_watchers_of_a_user: int = 400

    def now(self) -> str:
        """The current time as a Kubernetes timestamp."""
        return f"{self.clock().isoformat()[:19]}Z"

    def read(self, served: ServedType, entry: Entry) -> JsonObject:
        """Return a copy of an object, converted for the served kind."""
        return views.object_of(self.registry, served, entry)

    async def commit(
        self, served: ServedType, path: str, obj: JsonObject, expected_revision: int, *, delete: bool = False
    ) -> Entry:
        """Store or delete an object whose expected revision is `expected_revision`.

        Raises Stale or StatusError (413, 503, 507).
        """
        stored = views.stored_form(served, obj)
        return await self.watch_cache.write(served.storage, path, stored, expected_revision, delete=delete)
