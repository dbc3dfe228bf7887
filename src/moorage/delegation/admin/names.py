"""Show names in place of the IDs of users, projects and services."""

from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Final

from keystoneauth1 import exceptions

from moorage.core.errors import MoorageError
from moorage.core.meta import JsonObject
from moorage.openstack.clouds.responses import Absent

if TYPE_CHECKING:
    from .cloud import Cloud

MAX_LOOKUPS: Final = 200
_NOT_STORED: Final = (None, "")


class KeystoneNames:
    """Looks up each ID once. An ID stays as it is if the object is gone or the caller may not read it.

    After MAX_LOOKUPS, it uses `stored`, which is the name and domain ID that a grant has recorded.
    """

    def __init__(self, cloud: Cloud | None, warn: Callable[[str], None]) -> None:
        self._cloud = cloud
        self._warn = warn
        self._found: dict[tuple[str, str], JsonObject] = {}
        self._has_warned = False

    def user(self, id: str, stored: tuple[str | None, str] = _NOT_STORED) -> str:
        return self._name("user", id, stored)

    def project(self, id: str, stored: tuple[str | None, str] = _NOT_STORED) -> str:
        return self._name("project", id, stored)

    def _name(self, kind: str, id: str, stored: tuple[str | None, str]) -> str:
        """The display name of an object, or its ID if the name is unknown.

        A name is unique only within its domain, so any domain but the default one follows an `@`.
        """
        if not id or len(self._found) < MAX_LOOKUPS or (kind, id) in self._found:
            found = self._read(kind, id)
        else:
            found = {"name": stored[0], "domain_id": stored[1]}
            if not found["name"]:
                self._warn_once(f"only {MAX_LOOKUPS} are looked up")

        if not found.get("name"):
            return id

        domain = found.get("domain_id") or "default"
        if domain == "default":
            return str(found["name"])
        return f"{found['name']}@{self._read('domain', domain).get('name', domain)}"

    def _read(self, kind: str, id: str) -> JsonObject:
        if self._cloud is None or not id or (kind, id) in self._found:
            return self._found.get((kind, id), {})

        try:
            self._found[kind, id] = self._cloud.read_keystone(f"{kind}s", id).get(kind, {})
        except exceptions.Forbidden, Absent:
            self._found[kind, id] = {}
        except exceptions.ClientException, MoorageError:  # further attempts could lock the account
            self._warn_once("Keystone is unreachable or refuses the login")
            self._cloud = None
            return {}
        return self._found[kind, id]

    def _warn_once(self, why: str) -> None:
        if not self._has_warned:
            self._warn(f"some IDs are shown without their names, because {why}")
        self._has_warned = True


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
