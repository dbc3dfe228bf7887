"""Keep the access that a resource had before a release changed the meaning of its spec.

Up to release 0.8, an omitted `allowedNamespaces` allowed all namespaces. The first status that has no
`inheritedNamespaces` therefore records those in use. For a new resource there are none.
"""

from collections.abc import Callable, Iterable

from moorage.core.meta import JsonObject, status_of

from .types.oidcclient import PocketIDOIDCClient


def recorded_namespaces(obj: JsonObject) -> list[str] | None:
    recorded: list[str] | None = status_of(obj).get("inheritedNamespaces")
    return recorded


def inherits_namespace(obj: JsonObject, namespace: str, *, is_in_use: bool) -> bool:
    """Whether the namespace is recorded, or is about to be."""
    recorded = recorded_namespaces(obj)
    return is_in_use and _has_served(obj) if recorded is None else namespace in recorded


def namespaces_to_record(obj: JsonObject, in_use: Callable[[], Iterable[str]]) -> list[str]:
    """Build `status.inheritedNamespaces`. A list in the spec replaces it for good."""
    if obj["spec"].get("allowedNamespaces") is not None:
        return []
    if (recorded := recorded_namespaces(obj)) is not None:
        return recorded
    if not _has_served(obj):
        return []  # resources may still name a deleted one of the same name

    declared = {obj["metadata"]["namespace"], *(obj["spec"].get("adminNamespaces") or ())}
    return sorted(set(in_use()) - declared)


def _has_served(obj: JsonObject) -> bool:
    status = status_of(obj)
    return bool(status.get("url") or status.get("apiID"))


def was_opened_by_empty_list(client: PocketIDOIDCClient) -> bool:
    """Whether `allowedUserGroups: []` asked for an open client, as it did up to release 0.9.

    A status of those releases has an instance, which pocket-id-operator's lacks, and no `openedByEmptyList`.
    """
    if client.spec.allowed_user_groups != () or client.spec.allow_all_users is not None:
        return False

    recorded = client.status.opened_by_empty_list
    return client.status.instance is not None if recorded is None else recorded
