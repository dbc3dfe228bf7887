"""The part of the delegation API that users call."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, quote, urlsplit

from keystoneauth1.exceptions import InvalidResponse
from keystoneauth1.session import Session
from requests import Response

from moorage_auth.transport import Json

from .lookup import Lookup
from .responses import PATIENCE_SECONDS, absent_at_keystone, send

_GRANTS_PER_PAGE = 500
"""Five times the service's default, because Keystone validates the token for every page."""


class Workload(NamedTuple):
    """Several grants can share a workload's name, which is unique within its project."""

    project_id: str
    name: str

    @classmethod
    def of(cls, grant: Json) -> Workload | None:
        grantee = grant["grantee"]
        return cls(grant["target"]["project_id"], grantee["name"]) if grantee["type"] == "workload" else None


class Search(NamedTuple):
    """`is_complete` is False if the user may not see every match, or if the service is too old to say."""

    grants: list[Json]
    is_complete: bool


class Client:
    """A request waits up to `patience` seconds for a rate limit."""

    def __init__(self, session: Session, endpoint: str, patience: float = PATIENCE_SECONDS) -> None:
        self.session = session
        self._patience = patience
        self.endpoint = endpoint.rstrip("/").removesuffix("/v4")
        self._base = f"{self.endpoint}/v4"

    def lookup(self, grants: Json | None = None) -> Lookup:
        to_keystone = partial(send, self.session, is_absent=absent_at_keystone)
        return Lookup(self.session, to_keystone, self._list, grants)

    def services(self) -> Iterator[Json]:
        return self._list("delegatable_services", "delegatable-services", {})

    def own_roles(self) -> dict[str, str]:
        """The names of the token's roles by ID."""
        url = f"{self.endpoint}/v3/auth/tokens?nocatalog"
        token = self._send("GET", url, headers={"X-Subject-Token": self.session.get_token() or ""}).json()["token"]
        return {role["id"]: role["name"] for role in token.get("roles", ())}

    def grants(self, **filters: str | None) -> Iterator[Json]:
        return self._list("service_grants", "service-grants", filters)

    def search_grants(self, filters: Json) -> Search:
        pages = list(self._pages("service-grants", {**filters, "limit": _GRANTS_PER_PAGE}))
        grants = [grant for page in pages for grant in page["service_grants"]]
        return Search(grants, all(page.get("complete") for page in pages))

    def grant_page(self, **query: str | None) -> Json:
        """Return one page of grants, with its `links`."""
        parameters = {name: value for name, value in query.items() if value is not None}
        return self._page("service-grants", parameters)

    def create_grant(self, *, idempotency_key: str = "", **fields: object) -> Json:
        body = {"service_grant": {name: value for name, value in fields.items() if value is not None}}
        headers = {"Idempotency-Key": idempotency_key} if idempotency_key else {}
        return dict(
            self._send("POST", f"{self._base}/service-grants", json=body, headers=headers).json()["service_grant"]
        )

    def get_grant(self, grant_id: str) -> Json:
        return dict(self._send("GET", self._grant_url(grant_id)).json()["service_grant"])

    def delete_grant(self, grant_id: str) -> None:
        _confirm(self._send("DELETE", self._grant_url(grant_id)))

    def enabled_grants(self, workload: Workload) -> list[Json]:
        return list(self.grants(project_id=workload.project_id, workload=workload.name, enabled="true"))

    def delete_workload(self, workload: Workload) -> None:
        _confirm(self._send("DELETE", self._workload_url(workload)))

    def compare_token(self, workload: Workload, unsigned_token: str) -> Json:
        url = f"{self._workload_url(workload)}/compare"
        return dict(self._send("POST", url, json={"unsigned_token": unsigned_token}, log=False).json()["comparison"])

    def revoke_operations(self, **fields: str | None) -> None:
        body = {"operation_revocation": {name: value for name, value in fields.items() if value is not None}}
        _confirm(self._send("POST", f"{self._base}/operation-revocations", json=body))

    def _send(self, method: str, url: str, **options: Any) -> Response:
        return send(self.session, url, method, patience=self._patience, **options)

    def _workload_url(self, workload: Workload) -> str:
        path = "/".join(quote(part, safe="") for part in workload)
        return f"{self._base}/workloads/{path}"

    def _grant_url(self, grant_id: str) -> str:
        return f"{self._base}/service-grants/{quote(grant_id, safe='')}"

    def _page(self, collection: str, query: Json) -> Json:
        return dict(self._send("GET", f"{self._base}/{collection}", params=query).json())

    def _list(self, member: str, collection: str, filters: Json) -> Iterator[Json]:
        for page in self._pages(collection, filters):
            yield from page[member]

    def _pages(self, collection: str, filters: Json) -> Iterator[Json]:
        query = {name: value for name, value in filters.items() if value is not None}
        while True:
            page = self._page(collection, query)
            yield page
            if not (link := page["links"].get("next")):
                return
            # Only the query is followed, so the token is sent to no other host than the one the user chose.
            query.update(parse_qsl(urlsplit(link).query))


def _confirm(response: Response) -> None:
    """Raise InvalidResponse unless the status is 204.

    A proxy's redirect or maintenance page must not pass for a revocation.
    """
    if response.status_code != 204:
        raise InvalidResponse(response)
