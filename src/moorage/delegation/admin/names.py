"""Show names in place of the IDs of users, projects and services."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Final

from keystoneauth1 import exceptions

from moorage.core.errors import MoorageError
from moorage.core.meta import JsonObject

if TYPE_CHECKING:
    from .cloud import Cloud

MAX_LOOKUPS: Final = 200


class KeystoneNames:
    """Looks up each ID once. An ID stays as it is if the object is gone or the caller may not read it."""

    def __init__(self, cloud: Cloud | None, warn: Callable[[str], None]) -> None:
        self._cloud = cloud
        self._warn = warn
        self._found: dict[tuple[str, str], JsonObject] = {}

    def user(self, id: str) -> str:
        return self._name("user", id)

    def project(self, id: str) -> str:
        return self._name("project", id)

    def _name(self, kind: str, id: str) -> str:
        """The display name of an object, or its ID if the name is unknown.

        A name is unique only within its domain, so any domain but the default one follows an `@`.
        """
        found = self._read(kind, id)
        if not found.get("name"):
            return id

        domain = found.get("domain_id") or "default"
        if domain == "default":
            return str(found["name"])
        return f"{found['name']}@{self._read('domain', domain).get('name', domain)}"

    def _read(self, kind: str, id: str) -> JsonObject:
        if self._cloud is None or not id or (kind, id) in self._found:
            return self._found.get((kind, id), {})
        if len(self._found) >= MAX_LOOKUPS:
            return self._give_up(f"only {MAX_LOOKUPS} are looked up")

        try:
            self._found[kind, id] = self._cloud.read_keystone(f"{kind}s", id).get(kind, {})
        except (exceptions.Forbidden, exceptions.NotFound):
            self._found[kind, id] = {}
        except (exceptions.ClientException, MoorageError):  # further attempts could lock the account
            return self._give_up("Keystone is unreachable or refuses the login")
        return self._found[kind, id]

    def _give_up(self, why: str) -> JsonObject:
        self._warn(f"some IDs are shown without their names, because {why}")
        self._cloud = None
        return {}


def service_names(actors: Iterable[JsonObject]) -> dict[str, str]:
    """Map the SPIFFE IDs of audit events to short names, and so each client ID that appears with only one of them."""
    by_client = defaultdict(set)
    for actor in actors:
        if actor.get("client_id") and str(actor.get("spiffe_id")).startswith("spiffe://"):
            by_client[actor["client_id"]].add(actor["spiffe_id"])

    spiffe_ids = {id for ids in by_client.values() for id in ids}
    trust_domains = {id.split("/")[2] for id in spiffe_ids}
    prefix = f"spiffe://{min(trust_domains)}" if len(trust_domains) == 1 else ""
    names = {id: id.removeprefix(prefix) or id for id in spiffe_ids}
    return names | {client: names[min(ids)] for client, ids in by_client.items() if len(ids) == 1}
