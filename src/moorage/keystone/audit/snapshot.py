"""The observed state of a Keystone. Objects keep the JSON form of its API."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.importing.apache_file import Directive
from moorage.keystone.mapping.direct_roles import DirectRole
from moorage.openstack.audit.findings import Gap


@dataclass(slots=True)
class Collection[Item]:
    """Objects by ID. An object's absence proves something only if the list was complete."""

    items: dict[str, Item] = field(default_factory=dict)
    is_complete: bool = False

    def lacks(self, id: str) -> bool:
        return self.is_complete and id not in self.items


class GroupRef(NamedTuple):
    """A group that a rule names: by ID, or by name in a domain."""

    id: str = ""
    name: str = ""
    domain_id: str = ""


class HeaderResults(NamedTuple):
    """The variables that a client's header set, each with the request that did so, and those that none did."""

    arrived: Mapping[str, str] = {}
    stripped: frozenset[str] = frozenset()


class Credential(NamedTuple):
    """An application credential, EC2 credential or trust that has not expired."""

    kind: str
    project: str


@dataclass(frozen=True, slots=True)
class Conf:
    """The options of the user's keystone.conf, by section and name. The value of a template is None."""

    options: Mapping[tuple[str, str], str | None] = field(repr=False)
    is_complete: bool = True

    def get(self, section: str, name: str, default: str) -> str | None:
        return self.options.get((section, name), default if self.is_complete else None)


@dataclass(slots=True)
class FederatedUser:
    providers: set[str] = field(default_factory=set)
    roles: list[DirectRole] = field(default_factory=list)
    credentials: list[Credential] = field(default_factory=list)


@dataclass(slots=True)
class Snapshot:
    url: str
    domains: Collection[JsonObject] = field(default_factory=Collection)
    configs: dict[str, JsonObject] = field(default_factory=dict)
    """Stored domain configurations by domain ID."""
    providers: Collection[JsonObject] = field(default_factory=Collection)
    protocols: dict[str, Collection[JsonObject]] = field(default_factory=dict)
    """By provider ID."""
    mappings: Collection[JsonObject] = field(default_factory=Collection)
    missing_groups: set[GroupRef] = field(default_factory=set)
    missing_roles: set[str] = field(default_factory=set)
    assignments: list[JsonObject] = field(default_factory=list)
    has_all_assignments: bool = False
    """Whether `assignments` covers the whole cloud, with names."""
    administrators: dict[str, str] = field(default_factory=dict)
    """Display names by user ID."""
    credentials: dict[str, list[JsonObject]] = field(default_factory=dict)
    """The administrators' application credentials by user ID."""
    trusts: list[JsonObject] = field(default_factory=list)
    """The administrators' trusts that never expire, with their roles."""
    admin_roles: set[str] = field(default_factory=set)
    federated_users: dict[str, FederatedUser] = field(default_factory=dict)
    """The enabled federated users who have direct roles, by ID."""
    leftovers: list[str] = field(default_factory=list)
    """Paths of the objects that an interrupted header check left behind."""
    headers: HeaderResults = field(default_factory=HeaderResults)
    gaps: list[Gap] = field(default_factory=list)
    admin_groups: set[GroupRef] = field(default_factory=set)
    """Groups with the admin role. Their names and domains are empty if Keystone could not list them."""
    auth_methods: list[str] | None = None
    failed_directories: dict[str, str] = field(default_factory=dict)
    """Keystone's error by domain ID."""
    silent_directories: dict[str, str] = field(default_factory=dict)
    """The probe's message by domain ID."""
    lookup_timed_out: bool = False
    domain_files: dict[str, JsonObject] = field(default_factory=dict)
    """The options of the domain files that the user supplied, by file name. Their escapes are resolved."""
    version: str = ""
    """The version that the user supplied."""
    conf: Conf | None = None
    apache: list[Directive] = field(default_factory=list)
    """The directives of the Apache files that the user supplied."""
    endpoints: list[str] = field(default_factory=list)
    """The catalog's identity URLs."""
    shows_debug_details: bool | None = None
    text_flag_domains: set[str] = field(default_factory=set)
    """IDs of the domains in which a user's `enabled` was text."""
    forbidden_trusts: Collection[JsonObject] = field(default_factory=Collection)
    """The trusts that have neither expired nor been used up, if the cloud should have none."""
    trust_credentials: list[JsonObject] = field(default_factory=list)
    """In such a cloud, the ID, user and trust of each EC2 credential that was created under a trust."""

    def domain_id(self, reference: JsonObject) -> str | None:
        """Resolve a rule's domain. Names ignore case, as they do in MySQL."""
        if id := reference.get("id"):
            return id if id in self.domains.items else None
        name = str(reference.get("name", "")).lower()
        return next((id for id, domain in self.domains.items.items() if domain["name"].lower() == name), None)

    def domain_name(self, id: str) -> str:
        return str(self.domains.items.get(id, {}).get("name", id))

    def routes(self) -> Iterator[tuple[JsonObject, JsonObject]]:
        """Yield each provider with each of its protocols."""
        for id, protocols in self.protocols.items():
            for protocol in protocols.items.values():
                yield self.providers.items[id], protocol

    @property
    def has_all_routes(self) -> bool:
        return self.providers.is_complete and all(protocols.is_complete for protocols in self.protocols.values())

    def providers_of(self, mapping: str) -> list[JsonObject]:
        return [provider for provider, protocol in self.routes() if protocol["mapping_id"] == mapping]


def is_admin_role(role: JsonObject) -> bool:
    """Whether this is the global admin role.

    oslo.policy compares role names without regard to case. A domain's own roles never reach a token.
    """
    return str(role.get("name", "")).lower() == "admin" and not (role.get("domain_id") or role.get("domain"))
