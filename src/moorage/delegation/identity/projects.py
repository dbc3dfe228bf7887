"""Read what Keystone would show to a token of its own: a project's endpoints, and other projects."""

from collections.abc import Callable, Mapping
from contextlib import AbstractAsyncContextManager
from functools import lru_cache, partial
from typing import Final

from moorage.core.meta import JsonObject
from moorage.delegation.errors import forbidden, not_found
from moorage.delegation.models import Record
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import Forbidden, NotFound
from moorage.openstack.identity.requests import quoted

from .models import Endpoint
from .reads import Cached

type RequestGuard = Callable[[], AbstractAsyncContextManager[None]]
"""Applies the timeout, and turns every failure into `Unavailable`."""

_MAX_AGE: Final = 60
_MAX_PROJECTS: Final = 1024


class _EndpointList(Record):
    endpoints: list[Endpoint]


class _TokenCatalog(Record):
    catalog: list[JsonObject]


class EndpointFilter:
    """Keystone's OS-EP-FILTER, which ties projects to endpoints, directly or through endpoint groups."""

    def __init__(self, client: Identity, guard: RequestGuard) -> None:
        self._client = client
        self._guard = guard
        self._cache_for = lru_cache(_MAX_PROJECTS)(lambda project_id: Cached(partial(self._read, project_id), _MAX_AGE))
        self._is_mandatory = Cached(self._own_catalog_is_empty, _MAX_AGE)

    async def endpoints(self, project_id: str) -> list[Endpoint] | None:
        """Return the endpoints to which a project is limited, or None if it gets all of them."""
        tied = await self._cache_for(project_id).get()
        if tied == [] and not await self._is_mandatory.get():
            return None

        return tied

    async def _read(self, project_id: str) -> list[Endpoint]:
        async with self._guard():
            try:
                body = await self._client.call("GET", f"/OS-EP-FILTER/projects/{quoted(project_id)}/endpoints")
            except NotFound:
                return []

            return _EndpointList.model_validate(body).endpoints

    async def _own_catalog_is_empty(self) -> bool:
        """Whether this service's own token has an empty catalog.

        This is the API's only sign that `[endpoint_filter] return_all_endpoints_if_no_filter` is off.
        """
        async with self._guard():
            token = await self._client.own_token()
            body = await self._client.call("GET", "/auth/tokens", subject=token.reveal())
            return not _TokenCatalog.model_validate(body.get("token")).catalog


class Projects:
    """Reads with the service's account, so callers must check the policy first."""

    def __init__(self, client: Identity, guard: RequestGuard) -> None:
        self._client = client
        self._guard = guard

    async def show(self, project_id: str) -> JsonObject:
        async with self._guard():
            try:
                return await self._client.call("GET", f"/projects/{quoted(project_id)}")
            except NotFound:
                raise not_found("project") from None

    async def search(self, filters: Mapping[str, str]) -> list[JsonObject]:
        async with self._guard():
            try:
                return await self._client.pages("/projects", "projects", filters)
            except Forbidden:
                raise forbidden(
                    "the delegation service's account is denied identity:list_projects; use the project's ID"
                ) from None
