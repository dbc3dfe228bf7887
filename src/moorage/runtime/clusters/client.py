"""A Kubernetes client that sends Moorage's kinds to the management cluster and all others to a target cluster."""

from collections.abc import AsyncGenerator, Callable, Collection
from contextlib import aclosing
from typing import Any, Final

from moorage.core.meta import Ref, ResourceType
from moorage.kube.client import Client
from moorage.kube.config import Connection
from moorage.kube.errors import Conflict, ConnectionFailed, Forbidden, NotFound, ServerError, Unauthorized
from moorage.kube.transport import TRANSPORT_ERRORS, UNFENCED, Fence, Limits, Request
from moorage.kube.watch import Scope, WatchEvent

from .owners import from_target, managing_owner, to_target

_LIMITS: Final = Limits(timeout=20.0, connect=5.0, attempts=2, server_retries=3, longest_wait=10.0)
"""Shorter than the defaults, because a dead target must not occupy the workers that other resources need."""


class TargetClient(Client):
    """Callers see owner references, and the target stores labels.

    Args:
        own_groups: the API groups of Moorage's kinds.
        may_own: whether an owner's finalizer would still delete a new child.
        lost: called when caches filled by this client may have fallen behind.
    """

    def __init__(
        self,
        connection: Connection,
        management: Client,
        *,
        own_groups: Collection[str],
        may_own: Callable[[Ref], bool],
        lost: Callable[[], None],
    ) -> None:
        super().__init__(connection, limits=_LIMITS, watch_timing=management.watch_timing)
        self._management = management
        self._may_own = may_own
        self._lost = lost
        self._own_groups = own_groups

    async def check_access(self, rt: ResourceType, namespace: str) -> None:
        """Raise ApiError or ConnectionFailed unless a type can be listed and watched."""
        listing = await self.list(rt, namespace, fields="metadata.name=moorage-access-check")
        query = {"watch": "1", "resourceVersion": listing.resource_version}
        try:
            async with self._transport.stream(Request("GET", rt.path(namespace), rt.plural, query), _LIMITS.timeout):
                pass
        except TRANSPORT_ERRORS as error:
            raise ConnectionFailed(self.connection.server, f"cannot watch {rt.group_resource}") from error

    async def watch_scope(self, selection: Scope, since: str) -> AsyncGenerator[WatchEvent]:
        try:
            async with aclosing(super().watch_scope(selection, since)) as events:
                async for event in events:
                    yield WatchEvent(event.type, from_target(event.object))
        except ConnectionFailed, Unauthorized, Forbidden, NotFound, ServerError:
            self._lost()
            raise

    async def _call(self, request: Request, fence: Fence = UNFENCED) -> Any:
        if request.path.startswith("/apis/") and request.path.split("/")[2] in self._own_groups:
            return await self._management._call(request, fence)
        try:
            response = await super()._call(self._translated(request), fence)
        except ConnectionFailed, Unauthorized:
            self._lost()
            raise
        if not isinstance(response, dict):
            return response
        if response.get("items"):
            return {**response, "items": [from_target(item) for item in response["items"]]}
        return from_target(response)

    def _translated(self, request: Request) -> Request:
        body = request.body
        if not isinstance(body, dict) or "metadata" not in body:
            return request
        owner = managing_owner(body)
        if owner is not None and not self._may_own(owner):
            raise Conflict(409, "Conflict", f"{owner.kind} {owner.key} accepts no children on its target cluster now")
        return request._replace(body=to_target(body))
