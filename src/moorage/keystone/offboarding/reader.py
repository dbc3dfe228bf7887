"""Read Keystone's lists, and record every one that is incomplete."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from keystoneauth1.exceptions import ClientException

from moorage.core.errors import MoorageError, RefusedError
from moorage.core.meta import JsonObject
from moorage.keystone.audit.api import Api
from moorage.openstack.audit.findings import Gap
from moorage.openstack.cloud_errors import translate
from moorage.openstack.identity.errors import Forbidden, IdentityError
from moorage.openstack.identity.paging import Listing
from moorage.openstack.identity.requests import member, quoted


@contextmanager
def recording(failures: list[Gap], what: str) -> Iterator[None]:
    """Record a failed request and continue, so that one failure does not keep other access alive."""
    try:
        yield
    except (MoorageError, ClientException) as raised:
        error = translate(raised, "") if isinstance(raised, ClientException) else raised
        failures.append(Gap("forbidden" if isinstance(error, Forbidden | RefusedError) else "failed", what, str(error)))


class Reader:
    def __init__(self, api: Api, gaps: list[Gap] | None = None) -> None:
        self.api = api
        self.gaps = [] if gaps is None else gaps
        self._names: dict[str, str] = {}

    @property
    def is_system_reader(self) -> bool:
        token = self.api.access
        roles = {name.lower() for name in token.role_names or ()}
        return bool(token.system_scoped and roles & {"admin", "reader"})

    def items(self, what: str, path: str, query: Mapping[str, str] | None = None, key: str = "") -> list[JsonObject]:
        """Return as much of a list as can be read. `key` defaults to the path's last segment."""
        listing = Listing([], is_complete=False)
        with recording(self.gaps, what):
            listing = self.api.read_list(path, key or path.rpartition("/")[2], query)
            if not listing.is_complete:
                self.gaps.append(Gap("truncated", what, listing.truncation))
        return listing.items

    def has_service(self, type: str) -> bool:
        return any(item.get("enabled", True) for item in self.items(f"{type} services", "/services", {"type": type}))

    def name(self, kind: str, id: str) -> str:
        """Return the name of a domain, project or user, or nothing if it cannot be read."""
        if not id:
            return ""

        path = f"/{kind}s/{quoted(id)}"
        if path not in self._names:
            try:
                self._names[path] = member(self.api.get(path), kind, "name")["name"]
            except IdentityError:
                self._names[path] = ""
        return self._names[path]

    def label(self, kind: str, id: str) -> str:
        name = self.name(kind, id)
        return f"{kind} {name} ({id})" if name else f"{kind} {id}"

    def expect_system_scope(self, what: str) -> None:
        """Record a gap unless the caller has a role on the system.

        Use this for lists that omit, without an error, what the caller may not see.
        """
        if not self.is_system_reader:
            self.gaps.append(Gap("filtered", what, "only a login with a role on the system sees them all"))
