"""Turn an inventory into manifests that adopt its objects without changing them.

Objects that already have an owner, or that admission would reject, are omitted. No secrets are exported.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from moorage.core.meta import JsonObject, Key
from moorage.pocketid import SYSTEM
from moorage.pocketid.rest.listings import Identified
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.types.usergroup import KIND as GROUP
from moorage.runtime.manifests.offline import lint
from moorage.schema.kind import Kind

from .clients import client_draft
from .drafts import (
    Draft,
    Drafted,
    Owned,
    RequiredSecret,
    Undeclarable,
    api_draft,
    group_draft,
    omit_empty,
    user_draft,
)
from .inventory import Inventory
from .names import names_of
from .owners import Owners

NOUNS: Final[Mapping[str, str]] = {CLIENT.kind: "client", GROUP.kind: "group", API.kind: "api", USER.kind: "user"}


@dataclass(frozen=True, slots=True)
class Destination:
    """Where the manifests will be applied.

    Args:
        namespace: empty to omit it from the manifests.
        selector: instance labels; empty if there is only one instance.
        instance: the instance's manifest and required Secret, if it is exported too.
    """

    namespace: str = ""
    selector: Mapping[str, str] = field(default_factory=dict)
    instance: tuple[JsonObject, RequiredSecret] | None = None


@dataclass(frozen=True, slots=True)
class Omitted:
    kind: str
    id: str
    name: str
    why: str

    def __str__(self) -> str:
        return f"{NOUNS[self.kind]} {self.name!r} (id {self.id}): {self.why}"


@dataclass
class Export:
    """The result. `left_out` objects cannot be declared; `skipped` objects already have an owner."""

    items: list[JsonObject] = field(default_factory=list)
    left_out: list[Omitted] = field(default_factory=list)
    skipped: list[Omitted] = field(default_factory=list)
    needed: list[RequiredSecret] = field(default_factory=list)


def display_name(obj: Any) -> str:
    return str(getattr(obj, "username", None) or obj.name)


def export(inventory: Inventory, owners: Owners, destination: Destination, *, users: bool = True) -> Export:
    writer = _Writer(owners, destination)
    refs = writer.refs
    users_by_id = {user.id: user for user in inventory.users}
    if users:
        writer.write(USER, inventory.users, user_draft)
    writer.write(GROUP, inventory.groups, lambda item, name: group_draft(item, name, users_by_id, refs))
    writer.write(API, inventory.apis, api_draft)
    writer.write(CLIENT, inventory.clients, lambda item, name: client_draft(item, name, inventory, refs))
    return writer.result


class _Writer:
    """Collects manifests kind by kind. `refs` holds only accepted ones, so later references always resolve."""

    def __init__(self, owners: Owners, destination: Destination) -> None:
        self._owners = owners
        self._place = destination
        self.result = Export()
        self.refs = {pair: self._ref(key) for pair, key in owners.by_id.items()}
        if destination.instance is not None:
            self.result.items.append(destination.instance[0])
            self.result.needed.append(destination.instance[1])

    def write[T: Identified](self, kind: Kind[Any], objects: Iterable[T], draft: Callable[[T, str], Drafted]) -> None:
        fresh = [item for item in objects if not self._is_owned(kind, item)]
        taken = self._owners.names(kind.kind, self._place.namespace)
        names = names_of({item.id: display_name(item) for item in fresh}, taken, NOUNS[kind.kind])
        written: list[tuple[T, JsonObject, Draft]] = []
        for item in sorted(fresh, key=lambda item: names[item.id]):
            match draft(item, names[item.id]):
                case Undeclarable(reason):
                    self.result.left_out.append(_omitted(kind, item, reason))
                case Owned(owner):
                    self.result.skipped.append(_omitted(kind, item, owner))
                case Draft() as result:
                    written.append((item, self._manifest(kind, names[item.id], result), result))
        self._take(kind, written)

    def _take[T: Identified](self, kind: Kind[Any], written: list[tuple[T, JsonObject, Draft]]) -> None:
        refused = self._refused(kind, [manifest for _, manifest, _ in written])
        for item, manifest, result in written:
            name = manifest["metadata"]["name"]
            if name in refused:
                self.result.left_out.append(_omitted(kind, item, refused[name]))
                continue
            self.result.items.append(manifest)
            self.result.needed += result.needed
            self.refs[kind.kind, item.id] = {"name": name}

    def _is_owned[T: Identified](self, kind: Kind[Any], item: T) -> bool:
        owner = self._owners.by_id.get((kind.kind, item.id))
        if owner is not None:
            self.result.skipped.append(_omitted(kind, item, str(owner)))
        return owner is not None

    def _manifest(self, kind: Kind[Any], name: str, draft: Draft) -> JsonObject:
        selector = {"instanceSelector": {"matchLabels": dict(self._place.selector)}} if self._place.selector else {}
        where = {"namespace": self._place.namespace} if self._place.namespace else {}
        return {
            "apiVersion": kind.resource.api_version,
            "kind": kind.kind,
            "metadata": {"name": name, **where, **omit_empty(annotations=dict(draft.annotations))},
            "spec": {**selector, **draft.spec},
        }

    def _refused(self, kind: Kind[Any], manifests: list[JsonObject]) -> dict[str, str]:
        siblings = [item for item in self._owners.resources if item["kind"] == kind.kind]
        result = lint([("", 0, item) for item in manifests], siblings, SYSTEM.admissions_of([kind.kind]))
        found: dict[str, list[str]] = {}
        for finding in result.findings:
            if finding.severity == "error":
                found.setdefault(finding.name, []).append(finding.message)
        return {name: "; ".join(texts) for name, texts in found.items()}

    def _ref(self, key: Key) -> JsonObject:
        if key.namespace == self._place.namespace:
            return {"name": key.name}
        return {"name": key.name, "namespace": key.namespace}


def _omitted(kind: Kind[Any], item: Any, reason: str) -> Omitted:
    return Omitted(kind.kind, item.id, display_name(item), reason)
