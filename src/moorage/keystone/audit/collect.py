"""Read a snapshot of a Keystone with GET requests. A failed request becomes a gap, and the audit continues.

Keystone lists application credentials per user, and shows a trust's roles only one trust at a time. Both are read only
up to a limit, so that the audit of any cloud ends.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Final

from moorage.core.errors import InputError, TransportError
from moorage.core.meta import JsonObject
from moorage.keystone.access.api import Api
from moorage.keystone.access.reader import Reader
from moorage.keystone.mapping.direct_roles import direct_role, user_queries
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.all_assignments import ASSIGNMENTS, may_be_too_long, merged, read_scope_queries
from moorage.openstack.identity.directory import enabled_is_text, is_mapped_id
from moorage.openstack.identity.errors import (
    Forbidden,
    GatewayTimeout,
    IdentityError,
    NotFound,
    ServerFailed,
    Unreachable,
)
from moorage.openstack.identity.requests import member, quoted

from .canary import MAPPINGS, PROVIDERS, is_canary_mapping, is_canary_provider
from .checks.providers import restorable_mappings
from .directories import Directories, try_directories
from .rules import rule_fault, rules_of, rules_of_provider
from .snapshot import Collection, Conf, Credential, FederatedUser, GroupRef, Snapshot, is_admin_role

MAX_ADMIN_GROUPS: Final = 200
MAX_ADMINISTRATORS: Final = 1000
MAX_TRUSTS: Final = 1000
MAX_FEDERATED_USERS: Final = 10_000
_MANY_ASSIGNMENTS: Final = 1000
_MAX_UNREACHABLE: Final = 5
"""Consecutive requests without a response. A broken directory drops some connections, but not all."""
_DIRECTORY_FAILS: Final = "a directory fails, and more requests could lock its bind account or block Keystone"
_FILES_UNSEEN: Final = Gap(
    "outside-api",
    "domain files and keystone.conf",
    "the API shows neither them nor whether stored settings are in effect; add --current or --domain-files",
)
_CONF_UNSEEN: Final = Gap("outside-api", "keystone.conf", "the API does not show which domain settings are in effect")
_DOMAIN_FILES_UNSEEN: Final = Gap("outside-api", "domain files", "--current contains none")
_LINKED_USERS_UNSEEN: Final = Gap(
    "skipped",
    "federated users in domains that neither their provider nor its rules name",
    "with domain-specific drivers, Keystone lists them only for a system-scoped credential",
)
_RELEASE_UNSEEN: Final = Gap(
    "outside-api",
    "Keystone's release",
    "before 28.0.1, users who leave a mapped group keep its roles for authorization_ttl, even in new logins",
)
_ALWAYS_UNSEEN: Final = (
    Gap("outside-api", "the web server and proxies", "the API does not show which paths they protect"),
    Gap("outside-api", "policy files", "an override can grant any right, or undo the fix for an advisory"),
    Gap("outside-api", "other advisories", "only those under CHECKS are known; see https://security.openstack.org"),
    Gap("outside-api", "directory passwords", "the API never returns them"),
    Gap("skipped", "the users in directories", "a lookup tests the bind and the search, but not whom a filter admits"),
    Gap(
        "skipped",
        "application credentials and trusts of other users",
        "only those of administrators, and of federated users with direct roles, are read",
    ),
)

Progress = Callable[[str], None]


def collect(
    api: Api,
    progress: Progress,
    directories: Directories = "none",
    domain_files: Mapping[str, JsonObject] | None = None,
    conf: Conf | None = None,
    version: str = "",
    *,
    no_trusts: bool = False,
) -> Snapshot:
    """Read everything that the audit checks into a snapshot, and record what could not be read as gaps.

    Raises InputError if the credential can read nothing, and TransportError if Keystone stops responding.
    """
    reader = _Reader(api, progress)
    snapshot = reader.snapshot
    if api.access.domain_scoped:
        snapshot.gaps.append(Gap("forbidden", "other domains", "the credential is scoped to one domain"))

    reader.read_lists()
    reader.read_protocols()
    reader.read_auth_methods()
    reader.read_server()
    reader.read_domain_configs()

    progress("trying the directories")
    try_directories(api, snapshot, directories)

    reader.read_mapped_groups()
    reader.read_mapped_roles()
    reader.read_assignments()
    reader.read_administrators()
    reader.read_credentials()
    reader.read_federated_users()
    reader.read_federated_credentials()
    trusts = reader.read_trusts()
    if no_trusts:
        reader.read_trust_leftovers(trusts)
    if directories != "none":
        reader.read_enabled_flags()

    snapshot.domain_files = dict(domain_files or {})
    snapshot.conf = conf
    snapshot.version = version
    snapshot.gaps += _standing_gaps(snapshot)
    return snapshot


def _standing_gaps(snapshot: Snapshot) -> Iterator[Gap]:
    if snapshot.conf is None:
        yield _CONF_UNSEEN if snapshot.domain_files else _FILES_UNSEEN
    elif not snapshot.domain_files:
        yield _DOMAIN_FILES_UNSEEN
    yield from _ALWAYS_UNSEEN

    if any(local.keys() & {"group", "groups", "group_ids"} for rule in rules_of(snapshot) for local in rule.local):
        yield _RELEASE_UNSEEN
    for id in sorted(restorable_mappings(snapshot)):
        why = "no protocol uses it, but it may be the original of an adopted provider, which `onDelete: Restore` needs"
        yield Gap("skipped", f"whether mapping {id} is stale", why)


class _Reader:
    def __init__(self, api: Api, progress: Progress) -> None:
        self._api = api
        self._progress = progress
        self._roles: Collection[JsonObject] = Collection()
        self._unreachable = 0
        self._failed_domains: set[str] = set()
        self.snapshot = Snapshot(api.url)
        self._access = Reader(api, self.snapshot.gaps)

    def read_lists(self) -> None:
        snapshot = self.snapshot
        self._progress("reading domains, roles, identity providers and mappings")
        snapshot.domains = self._collection("domains", "/domains", "domains")
        snapshot.domains.is_complete &= not self._api.access.domain_scoped  # Keystone then lists only that domain
        self._roles = self._collection("roles", "/roles", "roles")
        snapshot.providers = self._collection("identity providers", PROVIDERS, "identity_providers")
        snapshot.mappings = self._collection("mappings", MAPPINGS, "mappings")

        if not any(
            found.items or found.is_complete for found in (snapshot.domains, snapshot.providers, snapshot.mappings)
        ):
            if any(gap.id != "forbidden" for gap in snapshot.gaps):
                raise TransportError(snapshot.url, snapshot.gaps[-1].reason, "Check the address and Keystone's log")
            fix = "Use a system-scoped reader (OS_SYSTEM_SCOPE=all) or an administrator"
            raise InputError("credentials", "may not list domains, identity providers or mappings", fix)

        for path, found, is_canary in (
            (PROVIDERS, snapshot.providers, is_canary_provider),
            (MAPPINGS, snapshot.mappings, is_canary_mapping),
        ):
            for id in [id for id, item in found.items.items() if is_canary(item)]:
                snapshot.leftovers.append(f"{path}/{id}")
                del found.items[id]

        for id, mapping in snapshot.mappings.items.items():
            for number, why in enumerate(map(rule_fault, mapping["rules"])):
                if why:
                    snapshot.gaps.append(Gap("skipped", f"mapping {id}, rules[{number}]", f"unknown format: {why}"))

    def read_protocols(self) -> None:
        for id in self._counted("the protocols of identity providers", [*self.snapshot.providers.items]):
            path = f"{PROVIDERS}/{quoted(id)}/protocols"
            self.snapshot.protocols[id] = self._collection(f"protocols of identity provider {id}", path, "protocols")

    def read_auth_methods(self) -> None:
        if not any(self.snapshot.routes()):
            return
        with self._reading(what := "[auth] methods"):
            self.snapshot.auth_methods = self._api.auth_methods()
            if self.snapshot.auth_methods is None:
                self.snapshot.gaps.append(Gap("skipped", what, "the response did not list them"))

    def read_server(self) -> None:
        self.snapshot.endpoints = self._api.identity_endpoints()
        with self._reading("insecure_debug"):
            self.snapshot.shows_debug_details = self._api.shows_debug_details()

    def read_enabled_flags(self) -> None:
        """Read one known user of each directory. A list would make Keystone store an ID for every user."""
        snapshot = self.snapshot
        named = [user for item in snapshot.assignments if (user := item.get("user")) and user.get("name")]
        samples = {
            user.get("domain", {}).get("id", ""): user["id"]
            for user in named
            if is_mapped_id(user["id"]) and user["id"] not in snapshot.federated_users
        }
        for domain, id in samples.items():
            what = f"a user of domain {snapshot.domain_name(domain)}"
            if self._may_read(what, id, domain):
                with self._reading(what, may_be_absent=True, domain=domain):
                    if enabled_is_text(member(self._api.get(f"/users/{quoted(id)}"), "user")):
                        snapshot.text_flag_domains.add(domain)

    def read_domain_configs(self) -> None:
        for id in self._counted("domain configurations", [*self.snapshot.domains.items]):
            with self._reading(f"configuration of domain {self.snapshot.domain_name(id)}", may_be_absent=True):
                self.snapshot.configs[id] = member(self._api.get(f"/domains/{quoted(id)}/config"), "config")

    def read_mapped_groups(self) -> None:
        groups = sorted({group for rule in rules_of(self.snapshot) for group in rule.groups(self.snapshot)})
        for group in self._counted("the groups that mappings name", groups):
            what = f"group {group.id or group.name}"
            if self._may_read(what, group.id, group.domain_id):
                with self._reading(what, domain=group.domain_id):
                    if not self._exists(group):
                        self.snapshot.missing_groups.add(group)

    def _may_read(self, what: str, id: str, domain: str = "") -> bool:
        """Whether an actor can be read without using a directory that has failed. If it cannot, record a gap.

        When its domain is not known, an actor with a mapped ID may be in any directory.
        """
        failed = {*self._failed_domains, *self.snapshot.failed_directories, *self.snapshot.silent_directories}
        is_risky = domain in failed if domain else bool(failed) and is_mapped_id(id)
        if is_risky:
            self.snapshot.gaps.append(Gap("failed", what, _DIRECTORY_FAILS))
        return not is_risky

    def _exists(self, group: GroupRef) -> bool:
        if not group.id:
            query = {"domain_id": group.domain_id, "name": group.name}
            return bool(self._api.read_list("/groups", "groups", query).items)
        try:
            return bool(member(self._api.get(f"/groups/{quoted(group.id)}"), "group"))
        except NotFound:
            return False

    def read_mapped_roles(self) -> None:
        """Record which of the roles that mapping rules name do not exist.

        A rule may also name a role of the user's domain, which the list of roles leaves out.
        """
        snapshot = self.snapshot
        rules = list(rules_of(self.snapshot))
        missing = {name for rule in rules for name in rule.role_names()}
        missing -= {role["name"] for role in self._roles.items.values()}
        domains = {provider.get("domain_id") for provider in snapshot.providers.items.values()}
        domains |= {snapshot.domain_id(domain) for rule in rules for domain in rule.domains()}
        is_complete = self._roles.is_complete
        for id in sorted(filter(None, domains)) if missing and is_complete else ():
            roles = self._collection(
                f"roles of domain {snapshot.domain_name(id)}", "/roles", "roles", {"domain_id": id}
            )
            missing -= {role["name"] for role in roles.items.values()}
            is_complete &= roles.is_complete
        snapshot.missing_roles = missing if is_complete else set()

    def read_assignments(self) -> None:
        """Read all role assignments, with names if possible.

        Keystone looks names up in the directories. If one is broken, the list without names still works.
        """
        self._progress("reading role assignments, which can take minutes on a large cloud")
        snapshot = self.snapshot
        gaps = len(snapshot.gaps)
        is_split = False

        with self._reading(what := "role assignments"):
            try:
                snapshot.assignments = self._access.listed(what, ASSIGNMENTS)
            except IdentityError as error:
                if not may_be_too_long(error):
                    raise
                is_split = True
                snapshot.assignments = self._assignments_by_scope(what, {})
        if not snapshot.assignments and len(snapshot.gaps) > gaps:
            return

        what = "names in role assignments"
        if snapshot.silent_directories or snapshot.lookup_timed_out:
            snapshot.gaps.append(Gap("failed", what, _DIRECTORY_FAILS))
        else:
            with self._reading(what):
                snapshot.assignments = self._named_assignments(what, is_split=is_split)

        is_filtered = self._api.access.domain_scoped  # Keystone silently omits the other scopes
        snapshot.has_all_assignments = len(snapshot.gaps) == gaps and not is_filtered

    def _named_assignments(self, what: str, *, is_split: bool) -> list[JsonObject]:
        """A failed list is tried in parts only if it is long, because a directory may have refused the bind."""
        query = {"include_names": "true"}
        if not is_split:
            try:
                return self._access.listed(what, ASSIGNMENTS, query)
            except IdentityError as error:
                is_long = len(self.snapshot.assignments) > _MANY_ASSIGNMENTS
                if not is_long or not may_be_too_long(error) or self.snapshot.failed_directories:
                    raise
        return self._assignments_by_scope(what, query)

    def _assignments_by_scope(self, what: str, query: dict[str, str]) -> list[JsonObject]:
        scopes = self._counted(f"{what} by project", read_scope_queries(self._api.get))
        return merged(self._access.listed(what, ASSIGNMENTS, scope | query) for scope in scopes)

    def read_administrators(self) -> None:
        snapshot = self.snapshot
        admin_roles = {id for id, role in self._roles.items.items() if is_admin_role(role)}
        held = [
            item for item in snapshot.assignments if item["role"]["id"] in admin_roles or is_admin_role(item["role"])
        ]
        snapshot.admin_roles = {item["role"]["id"] for item in held}
        users = [item["user"] for item in held if "user" in item]
        groups = {
            group["id"]: GroupRef(group["id"], group.get("name", ""), group.get("domain", {}).get("id", ""))
            for item in held
            if (group := item.get("group")) and group.get("name") != ""
        }
        for id in self._limited("members of groups with the admin role", sorted(groups), MAX_ADMIN_GROUPS):
            what = f"members of group {groups[id].name or id}"
            if self._may_read(what, id, groups[id].domain_id):
                with self._reading(what, domain=groups[id].domain_id):
                    users += self._access.members(what, id)
                    if not groups[id].name:
                        group = member(self._api.get(f"/groups/{quoted(id)}"), "group", "name", "domain_id")
                        groups[id] = GroupRef(id, group["name"], group["domain_id"])
        snapshot.admin_groups = set(groups.values())

        snapshot.text_flag_domains |= {user.get("domain_id", "") for user in users if enabled_is_text(user)}
        for user in users:
            if user.get("name") != "":  # an empty name marks a user who no longer exists
                domain = snapshot.domain_name(user.get("domain_id") or user.get("domain", {}).get("id", ""))
                snapshot.administrators[user["id"]] = f"{user['name']}@{domain}" if "name" in user else user["id"]

    def read_credentials(self) -> None:
        names = self.snapshot.administrators
        for id in self._limited("application credentials of administrators", [*names], MAX_ADMINISTRATORS):
            what = f"application credentials of {names[id]}"
            if names[id] == id and not self._may_read(what, id):  # a known name shows that the user's directory works
                continue
            with self._reading(what, domain=""):
                self.snapshot.credentials[id] = self._access.application_credentials(what, id)

    def read_federated_users(self) -> None:
        snapshot = self.snapshot
        if snapshot.providers.items and not self._api.access.system_scoped:
            snapshot.gaps.append(_LINKED_USERS_UNSEEN)

        known = dict(self._roles.items)
        users = snapshot.federated_users
        for provider in self._counted("the users of identity providers", [*snapshot.providers.items]):
            for id, user in self._role_holders(provider).items():
                known[id] = user
                users.setdefault(id, FederatedUser()).providers.add(provider)

        for assignment in snapshot.assignments:
            if holder := users.get(assignment.get("user", {}).get("id")):
                holder.roles.append(direct_role(assignment, known))

    def _role_holders(self, provider: str) -> dict[str, JsonObject]:
        """Return the enabled users of an identity provider who have direct roles, by ID.

        Keystone serves these queries from its database, not from a directory.
        """
        snapshot = self.snapshot
        domain_id = snapshot.providers.items[provider].get("domain_id") or ""
        rules = [rule.to_wire() for rule in rules_of_provider(snapshot, provider)]

        queries = user_queries(provider, domain_id, rules, snapshot.domains.items)
        assigned = {item["user"]["id"] for item in snapshot.assignments if "user" in item}

        users = {}
        with self._reading(what := f"users of identity provider {provider}"):
            users = self._access.federated_users(what, queries, snapshot.assignments)
        return {id: user for id, user in users.items() if id in assigned and user.get("enabled", True)}

    def read_federated_credentials(self) -> None:
        snapshot = self.snapshot
        for id, credentials in snapshot.credentials.items():
            self._add_credentials(id, "application credential", credentials)

        what = "application credentials of federated users"
        unread = sorted(snapshot.federated_users.keys() - snapshot.credentials.keys())
        for id in self._limited(what, unread, MAX_FEDERATED_USERS):
            with self._reading(f"application credentials of user {id}", may_be_absent=True):
                credentials = self._access.application_credentials(what, id)
                self._add_credentials(id, "application credential", credentials)

        if snapshot.federated_users:
            for item in self._ec2_credentials("EC2 credentials of federated users", if_hidden="skipped"):
                self._add_credentials(item["user_id"], "EC2 credential", [item])

    def _ec2_credentials(self, what: str, *, if_hidden: str) -> list[JsonObject]:
        if self._api.has_application_credential:
            self.snapshot.gaps.append(Gap(if_hidden, what, "Keystone may hide them from an application credential"))
            return []

        if not self._api.access.system_scoped:
            why = "Keystone may list those of other users only for a system-scoped credential"
            self.snapshot.gaps.append(Gap(if_hidden, what, why))
        return [*self._collected(what, self._access.ec2_credentials).items.values()]

    def _add_credentials(self, user_id: str, kind: str, items: Sequence[JsonObject]) -> None:
        if user := self.snapshot.federated_users.get(user_id):
            usable = (item for item in items if item.get("project_id"))
            user.credentials += [Credential(kind, item["project_id"]) for item in usable]

    def read_trusts(self) -> Collection[JsonObject]:
        trusts = self._collected("trusts", self._access.trusts)
        for trust in trusts.items.values():
            self._add_credentials(trust["trustor_user_id"], "trust", [trust])

        administrators = self.snapshot.administrators
        lasting = [
            id
            for id, item in trusts.items.items()
            if not item.get("expires_at") and item["trustor_user_id"] in administrators
        ]
        for id in self._limited("trusts of administrators", sorted(lasting), MAX_TRUSTS):
            with self._reading(f"trust {id}", may_be_absent=True):
                self.snapshot.trusts.append(self._access.trust(id))

        return trusts

    def read_trust_leftovers(self, trusts: Collection[JsonObject]) -> None:
        """Record the trusts and the EC2 credentials of trusts, for a cloud that should have none."""
        self.snapshot.forbidden_trusts = trusts

        for item in self._ec2_credentials("EC2 credentials of trusts", if_hidden="forbidden"):
            if trust := item["trust_id"]:
                self.snapshot.trust_credentials.append({"id": item["id"], "user": item["user_id"], "trust": trust})

    def _collection(
        self, what: str, path: str, key: str, query: Mapping[str, str] | None = None
    ) -> Collection[JsonObject]:
        return self._collected(what, lambda _: self._access.listed(what, path, query, key))

    def _collected(self, what: str, read: Callable[[str], list[JsonObject]]) -> Collection[JsonObject]:
        gaps = len(self.snapshot.gaps)
        items = []
        with self._reading(what):
            items = read(what)
        return Collection({item["id"]: item for item in items}, is_complete=len(self.snapshot.gaps) == gaps)

    @contextmanager
    def _reading(self, what: str, *, may_be_absent: bool = False, domain: str | None = None) -> Iterator[None]:
        """Record a failed request in the block as a gap. Raise TransportError if Keystone repeatedly does not respond.

        `domain` is the domain whose directory the request may use, or "" if that is not known.
        """
        unreachable = self._unreachable + 1
        self._unreachable = 0
        try:
            with self._remembering_failure(domain):
                yield
        except Unreachable as error:
            if unreachable >= _MAX_UNREACHABLE:
                raise TransportError(
                    self._api.url, "Keystone stopped responding", "Check its log, and try again"
                ) from None
            self._unreachable = unreachable
            self.snapshot.gaps.append(Gap("failed", what, error.why))
        except IdentityError as error:
            if not (may_be_absent and isinstance(error, NotFound)):
                self.snapshot.gaps.append(
                    Gap("forbidden" if isinstance(error, Forbidden) else "failed", what, error.why)
                )

    @contextmanager
    def _remembering_failure(self, domain: str | None) -> Iterator[None]:
        try:
            yield
        except Unreachable, ServerFailed, GatewayTimeout:
            if domain is not None:
                self._failed_domains.add(domain)
            raise

    def _limited(self, what: str, ids: Sequence[str], limit: int) -> Iterator[str]:
        if len(ids) > limit:
            self.snapshot.gaps.append(Gap("limit", what, f"only {limit} of {len(ids)} were read"))
        return self._counted(what, ids[:limit])

    def _counted[Item](self, what: str, items: Sequence[Item]) -> Iterator[Item]:
        for done, item in enumerate(items):
            if done % 25 == 0:
                self._progress(f"reading {what} ({done + 1} of {len(items)})")
            yield item
