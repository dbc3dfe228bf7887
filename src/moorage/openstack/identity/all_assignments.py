"""Read all role assignments of a cloud, which Keystone cannot page.

On a large cloud the single list fails. Keystone stores each list in its cache, memcached refuses more than 1 MiB by
default, and the backend `dogpile.cache.pymemcache` then fails the request. A proxy may also stop waiting. Each project
and domain is then read separately.
"""

from collections.abc import Iterable
from itertools import chain
from typing import Final

from moorage.core.meta import JsonObject

from .errors import GatewayTimeout, IdentityError, IncompleteList, ListTooLong, NotConnected, ServerFailed, Unreachable
from .paging import Get, read_list

ASSIGNMENTS: Final = "/role_assignments"


def may_be_too_long(error: IdentityError) -> bool:
    has_failed = isinstance(error, ListTooLong | ServerFailed | Unreachable | GatewayTimeout)
    return has_failed and not isinstance(error, NotConnected)


def scope_queries(domains: Iterable[JsonObject], projects: Iterable[JsonObject]) -> list[dict[str, str]]:
    """Return queries that together find every assignment. A domain is also a project, and can have roles as such."""
    domain_ids = [domain["id"] for domain in domains]
    project_ids = [project["id"] for project in projects]
    return [
        {"scope.system": "all"},
        *({"scope.domain.id": id} for id in domain_ids),
        *({"scope.project.id": id} for id in (*domain_ids, *project_ids)),
    ]


def merged(lists: Iterable[Iterable[JsonObject]]) -> list[JsonObject]:
    """Join lists of assignments without duplicates."""
    return [*{assignment_key(item): item for item in chain.from_iterable(lists)}.values()]


def assignment_key(item: JsonObject) -> tuple[object, ...]:
    actor = "user" if "user" in item else "group"
    scope = item["scope"]
    targets = (scope.get(kind, {}).get("id") for kind in ("project", "domain"))
    return actor, item[actor]["id"], item["role"]["id"], *targets, scope.get("OS-INHERIT:inherited_to")


def read_all_assignments(get: Get) -> list[JsonObject]:
    """Raises IdentityError unless the result is complete."""
    try:
        return _complete(get, ASSIGNMENTS, {})
    except IdentityError as error:
        if not may_be_too_long(error):
            raise
    return merged(_complete(get, ASSIGNMENTS, query) for query in read_scope_queries(get))


def read_scope_queries(get: Get) -> list[dict[str, str]]:
    return scope_queries(_complete(get, "/domains", {}), _complete(get, "/projects", {}))


def _complete(get: Get, path: str, query: dict[str, str]) -> list[JsonObject]:
    listing = read_list(get, path, path.removeprefix("/"), query)
    if not listing.is_complete:
        raise IncompleteList(f"GET {path}", listing.truncation)
    return listing.items
