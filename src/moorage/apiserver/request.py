"""Request and response types, and path parsing modelled on kube-apiserver's `RequestInfo`."""

from collections.abc import AsyncGenerator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from urllib.parse import parse_qsl, unquote

from moorage.core.meta import JsonObject

_LONG = 512
"""Paths of this length or longer are not cached."""
_VERBS = {"GET": "get", "HEAD": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}


@dataclass(frozen=True, slots=True)
class Target:
    """The attributes of a request path. `resource` is empty for non-resource paths such as `/version`."""

    path: str
    verb: str
    group: str = ""
    version: str = ""
    namespace: str = ""
    resource: str = ""
    name: str = ""
    subresource: str = ""

    @property
    def is_resource(self) -> bool:
        return bool(self.resource)


@dataclass(frozen=True, slots=True)
class User:
    name: str
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


ANONYMOUS = User("system:anonymous", ("system:unauthenticated",))
ADMIN_GROUP = "system:masters"


@dataclass(slots=True)
class Request:
    """A parsed request. `warnings` collects Warning headers; `actor` is the real user if `user` is impersonated."""

    method: str
    target: Target
    query: Mapping[str, str]
    headers: Mapping[str, str]
    body: bytes = b""
    user: User = ANONYMOUS
    actor: User | None = None
    warnings: list[str] = field(default_factory=list)
    peer: str = ""

    def flag(self, name: str) -> bool:
        """Read a boolean query parameter as Kubernetes does: a bare `?watch` is true."""
        return _flag(self.query, name)

    @property
    def manager(self) -> str:
        """The `fieldManager` parameter, or else the user agent's product name."""
        given = self.query.get("fieldManager", "")
        return given or self.headers.get("user-agent", "unknown").partition("/")[0][:128] or "unknown"


@dataclass(slots=True)
class Response:
    """A response with either a complete `body` or a `stream`."""

    status: int = 200
    body: bytes = b""
    content_type: str = "application/json"
    headers: list[tuple[str, str]] = field(default_factory=list)
    stream: AsyncGenerator[bytes] | None = None


def parse_query(text: str) -> dict[str, str]:
    """Parse a query string. The first value of a repeated parameter wins."""
    found: dict[str, str] = {}
    for name, value in parse_qsl(text, keep_blank_values=True):
        found.setdefault(name, value)
    return found


def parse_target(method: str, raw_path: str, query: Mapping[str, str]) -> Target:
    """Parse a percent-encoded request path."""
    read = _target if len(raw_path) < _LONG else _read_target
    if not query:
        return read(method, raw_path, False, "")
    return read(method, raw_path, _flag(query, "watch"), _selected_name(query))


def _read_target(method: str, raw_path: str, watches: bool, selected: str) -> Target:
    verb = _VERBS.get(method, method.lower())
    parts = [unquote(part) for part in raw_path.split("/") if part]
    path = unquote(raw_path)
    if len(parts) >= 3 and parts[0] == "api":
        group = ""
        version = parts[1]
        rest = parts[2:]
    elif len(parts) >= 4 and parts[0] == "apis":
        group = parts[1]
        version = parts[2]
        rest = parts[3:]
    else:
        return Target(path, verb)
    watching = rest[0] == "watch" and len(rest) > 1
    rest = rest[1:] if watching else rest
    namespace = ""
    if rest[0] == "namespaces" and len(rest) > 1:
        namespace = rest[1]
        if len(rest) > 2 and rest[2] not in ("status", "finalize"):
            rest = rest[2:]
    resource, name, subresource = [*rest, "", ""][:3]
    if not name:
        verb = _collection_verb(verb, watching or watches)
        name = selected if verb in ("list", "watch", "deletecollection") else ""
        subresource = ""
    elif watching:
        verb = "watch"
    return Target(path, verb, group, version, namespace, resource, name, subresource)


_target = lru_cache(maxsize=4096)(_read_target)


def _flag(query: Mapping[str, str], name: str) -> bool:
    value = query.get(name)
    return value is not None and value.lower() not in ("false", "0")


def _collection_verb(verb: str, watching: bool) -> str:
    if verb == "get":
        return "watch" if watching else "list"
    return "deletecollection" if verb == "delete" else verb


def _selected_name(query: Mapping[str, str]) -> str:
    for term in query.get("fieldSelector", "").split(","):
        if term.startswith("metadata.name=") and not term.startswith("metadata.name=="):
            return term.removeprefix("metadata.name=")
    return ""


def user_wire(user: User) -> JsonObject:
    """authentication/v1 UserInfo."""
    wire: JsonObject = {"username": user.name}
    if user.uid:
        wire["uid"] = user.uid
    if user.groups:
        wire["groups"] = list(user.groups)
    if user.extra:
        wire["extra"] = {key: list(values) for key, values in user.extra.items()}
    return wire
