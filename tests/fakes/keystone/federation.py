"""The stub Keystone's in-memory federation objects, groups, roles, projects and role assignments.

It reproduces only documented behaviour. Remote IDs are globally unique (409) and at most 64 characters long (400). A
provider's domain must exist and cannot change. A protocol's mapping must exist. Only the list of protocols shows the
remote ID attribute. Deletions cascade. tests/openstack/identity/test_semantics.py compares the stub with Keystone.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any

from aiohttp import web

Item = dict[str, Any]


def error(status: int, message: str) -> web.Response:
    """An error response in Keystone's format."""
    return web.json_response({"error": {"code": status, "message": message, "title": "x"}}, status=status)


def absent(what: str, id: str) -> web.Response:
    return error(404, f"Could not find {what}: {id}.")


@dataclass
class Federated:
    """Everything besides domains. `domains` is the stub's own table."""

    domains: dict[str, Item]
    providers: dict[str, Item] = field(default_factory=dict)
    mappings: dict[str, Item] = field(default_factory=dict)
    default_schema: str = "1.0"
    schemas: set[str] = field(default_factory=lambda: {"1.0", "2.0", "3.0"})
    users: dict[str, Item] = field(default_factory=dict)
    user_assignments: list[Item] = field(default_factory=list)
    members: set[tuple[str, str]] = field(default_factory=set)
    """Group ID and user ID."""
    links: list[Item] = field(default_factory=list)
    """Copies of users, each with another provider or protocol through which they log in."""
    trusts: list[Item] = field(default_factory=list)
    ec2_keys: list[Item] = field(default_factory=list)
    cacheable_assignments: int | None = None
    """A longer list fails, as one does that is too large for memcached."""
    protocols: dict[tuple[str, str], Item] = field(default_factory=dict)
    groups: dict[str, Item] = field(default_factory=dict)
    roles: dict[str, Item] = field(default_factory=dict)
    projects: dict[str, Item] = field(default_factory=dict)
    implications: dict[str, list[str]] = field(default_factory=dict)
    """The IDs of the roles that each role implies."""
    grants: set[tuple[str, str, str, str]] = field(default_factory=set)
    """Scope kind, scope ID, group ID and role ID. The kind may also be `system`, or end in ` inherited`."""

    def routes(self) -> Iterable[web.RouteDef]:
        idp, mapping = "/v3/OS-FEDERATION/identity_providers", "/v3/OS-FEDERATION/mappings"
        one, protocol = f"{idp}/{{id}}", f"{idp}/{{id}}/protocols/{{protocol}}"
        grant = "/v3/{kind:domains|projects}/{scope}/groups/{group}/roles/{role}"
        inherited = grant.replace("/v3", "/v3/OS-INHERIT") + "/{inherited:inherited_to_projects}"
        others = (inherited, "/v3/{kind:system}/groups/{group}/roles/{role}")
        of_users = [path.replace("groups/{group}", "users/{user}") for path in (grant, *others)]
        membership = "/v3/groups/{group}/users/{user}"
        return [
            *(web.route(method, path, self._assign_user) for path in of_users for method in ("PUT", "DELETE")),
            web.put(membership, self._set_member), web.delete(membership, self._set_member),
            web.get("/v3/groups/{id}/users", self._list_members), web.get("/v3/users/{id}/groups", self.groups_of_user),
            web.get("/v3/OS-TRUST/trusts", self._list_trusts), web.delete("/v3/credentials/{id}", self._delete_key),
            web.get("/v3/users/{id}/credentials/OS-EC2", self._list_keys),
            web.get(idp, self._list_providers), web.get(one, self._get_provider), web.put(one, self._put_provider),
            web.patch(one, self._patch_provider), web.delete(one, self._delete_provider),
            web.get(f"{mapping}/{{id}}", self._get_mapping), web.put(f"{mapping}/{{id}}", self._put_mapping),
            web.patch(f"{mapping}/{{id}}", self._patch_mapping), web.delete(f"{mapping}/{{id}}", self._delete_mapping),
            web.get(f"{one}/protocols", self._list_protocols), web.put(protocol, self._put_protocol),
            web.patch(protocol, self._patch_protocol), web.delete(protocol, self._delete_protocol),
            web.get("/v3/groups", self._list_groups), web.post("/v3/groups", self._post_group),
            web.get("/v3/groups/{id}", self._get_group), web.delete("/v3/groups/{id}", self._delete_group),
            web.get("/v3/roles", self._list_roles), web.post("/v3/roles", self._post_role),
            web.delete("/v3/roles/{id}", self._delete_role),
            web.get("/v3/projects", self._list_projects), web.post("/v3/projects", self._post_project),
            web.patch("/v3/projects/{id}", self._patch_project), web.delete("/v3/projects/{id}", self._delete_project),
            web.get("/v3/role_assignments", self._list_grants), web.get("/v3/role_inferences", self._list_inferences),
            web.put(grant, self._put_grant), web.delete(grant, self._delete_grant),
            *(web.put(path, self._put_grant) for path in others),
            *(web.delete(path, self._delete_grant) for path in others),
            web.get("/v3/users", self.list_users), web.patch("/v3/users/{id}", self._patch_user),
            web.delete("/v3/users/{id}", self._delete_user),
            web.get("/v3/{kind:role|project|user}s/{id}", self._get_by_id),
        ]  # fmt: skip

    # --- for tests

    def is_same_name(self, name: str, other: str) -> bool:
        """Compare the names of projects and roles as MariaDB does, whose collation also takes ß for s."""
        plain = str.maketrans("éßÉ", "ese")
        return name.translate(plain).lower() == other.translate(plain).lower()

    def role(self, name: str, *, domain: str | None = None) -> str:
        """Create a role and return its ID."""
        return _add(self.roles, name=name, domain_id=domain)

    def project(self, name: str, domain: str) -> str:
        """Create a project and return its ID."""
        return _add(self.projects, name=name, domain_id=domain)

    def user(self, name: str, domain: str = "default") -> str:
        """Create a local user and return their ID."""
        return _add(self.users, name=name, domain_id=domain, enabled=True)

    def group(self, name: str, domain: str = "default") -> str:
        """Create a local group and return its ID."""
        return _add(self.groups, name=name, domain_id=domain)

    def assign(self, provider: str, user: str, role: str, project: str) -> None:
        """Give a provider's user an existing role on a project of its domain."""
        domain = self.providers[provider]["domain_id"]
        user_id, project_id = f"{user}-id", f"{project}-id"
        self.users[user_id] = {"id": user_id, "name": user, "domain_id": domain, "idp_id": provider}
        self.projects[project_id] = {"id": project_id, "name": project, "domain_id": domain}

        [role_id] = (id for id, item in self.roles.items() if item["name"] == role)
        scope = {"project": {"id": project_id}}
        self.user_assignments.append({"user": {"id": user_id}, "role": {"id": role_id}, "scope": scope})

    def log_in(self, provider: str, name: str, protocol: str = "openid") -> Item:
        """Create the user of a first login, and return them."""
        domain = self.providers[provider]["domain_id"]
        id = sha256(f"{domain}user{name}".encode()).hexdigest()
        links = {"domain_id": domain, "idp_id": provider, "protocol_id": protocol}
        return self.users.setdefault(id, {"id": id, "name": name, "enabled": True, **links})

    async def list_users(self, request: web.Request) -> web.Response:
        users = dict(enumerate((*self.users.values(), *self.links)))
        return web.json_response({"users": _filtered(users, request, "idp_id", "domain_id", "protocol_id")})

    async def groups_of_user(self, request: web.Request) -> web.Response:
        groups = [self.groups[group] for group, user in self.members if user == request.match_info["id"]]
        return web.json_response({"groups": groups})

    async def _list_members(self, request: web.Request) -> web.Response:
        users = [self.users[user] for group, user in self.members if group == request.match_info["id"]]
        return web.json_response({"users": users})

    async def _set_member(self, request: web.Request) -> web.Response:
        change = self.members.add if request.method == "PUT" else self.members.discard
        change((request.match_info["group"], request.match_info["user"]))
        return web.Response(status=204)

    async def _assign_user(self, request: web.Request) -> web.Response:
        info = request.match_info
        if info["role"] not in self.roles:
            return absent("role", info["role"])

        scope: Item = {info["kind"][:-1]: {"id": info["scope"]}} if "scope" in info else {"system": {"all": True}}
        scope |= {"OS-INHERIT:inherited_to": "projects"} if "inherited" in info else {}
        assignment = {"user": {"id": info["user"]}, "role": {"id": info["role"]}, "scope": scope}

        self.user_assignments = [item for item in self.user_assignments if item != assignment]
        if request.method == "PUT":
            self.user_assignments.append(assignment)
        return web.Response(status=204)

    async def _list_trusts(self, _: web.Request) -> web.Response:
        return web.json_response({"trusts": self.trusts})

    async def _list_keys(self, request: web.Request) -> web.Response:
        keys = [key for key in self.ec2_keys if key["user_id"] == request.match_info["id"]]
        return web.json_response({"credentials": keys})

    async def _delete_key(self, request: web.Request) -> web.Response:
        id = request.match_info["id"]
        self.ec2_keys = [key for key in self.ec2_keys if sha256(key["access"].encode()).hexdigest() != id]
        return web.Response(status=204)

    async def _patch_user(self, request: web.Request) -> web.Response:
        user = self.users[request.match_info["id"]]
        user |= (await request.json())["user"]
        return web.json_response({"user": user})

    async def _delete_user(self, request: web.Request) -> web.Response:
        id = self.users.pop(request.match_info["id"])["id"]
        self.user_assignments = [item for item in self.user_assignments if item["user"]["id"] != id]
        return web.Response(status=204)

    def give(self, user: Item, role: str, **scope: Any) -> Item:
        """Give a user an existing role on a scope, by default their domain. Return the assignment."""
        [role_id] = (id for id, item in self.roles.items() if item["name"] == role)
        scope = scope or {"domain": {"id": user["domain_id"]}}
        self.user_assignments.append({"user": {"id": user["id"]}, "role": {"id": role_id}, "scope": scope})
        return self.user_assignments[-1]

    def granted(self) -> set[tuple[str, str, str]]:
        """Assignments by names: group, role, and project or ""."""
        return {
            (
                self.groups[group]["name"],
                self.roles[role]["name"],
                self.projects[id]["name"] if kind == "projects" else "",
            )
            for kind, id, group, role in self.grants
        }

    def forget_domain(self, id: str) -> None:
        """Delete everything that belongs to a domain."""
        for name in [item["id"] for item in self.providers.values() if item["domain_id"] == id]:
            self._drop_provider(name)
        for table, kind in ((self.groups, "group"), (self.projects, "project"), (self.roles, "role")):
            for key in [item["id"] for item in table.values() if item["domain_id"] == id]:
                self._drop(table, kind, key)
        self.grants = {item for item in self.grants if item[1] != id}

    def _drop(self, table: dict[str, Item], kind: str, id: str) -> None:
        table.pop(id, None)
        place = {"project": 1, "group": 2, "role": 3}[kind]
        self.grants = {item for item in self.grants if item[place] != id}

    def _drop_provider(self, id: str) -> None:
        del self.providers[id]
        self.protocols = {key: item for key, item in self.protocols.items() if key[0] != id}

    # --- identity providers

    async def _list_providers(self, _: web.Request) -> web.Response:
        return web.json_response({"identity_providers": list(self.providers.values()), "links": {"next": None}})

    async def _get_provider(self, request: web.Request) -> web.Response:
        found = self.providers.get(request.match_info["id"])
        return (
            web.json_response({"identity_provider": found})
            if found
            else absent("Identity Provider", request.match_info["id"])
        )

    async def _put_provider(self, request: web.Request) -> web.Response:
        id, desired = request.match_info["id"], (await request.json())["identity_provider"]
        if refusal := self._refused(id, desired):
            return refusal
        if id in self.providers:
            return error(409, f"Conflict occurred attempting to store identity_provider - Duplicate entry: {id}.")
        domain = desired.get("domain_id")
        if domain is not None and domain not in self.domains:
            return absent("domain", domain)
        if domain is None:
            domain = uuid.uuid4().hex
            self.domains[domain] = {
                "id": domain,
                "name": domain,
                "enabled": True,
                "description": f"Auto generated: {id}",
            }
        defaults = {"enabled": False, "description": None, "remote_ids": [], "authorization_ttl": None}
        self.providers[id] = {"id": id, **defaults, **desired, "domain_id": domain}
        return web.json_response({"identity_provider": self.providers[id]}, status=201)

    async def _patch_provider(self, request: web.Request) -> web.Response:
        id, changes = request.match_info["id"], (await request.json())["identity_provider"]
        if "domain_id" in changes:
            return error(400, "Additional properties are not allowed ('domain_id' was unexpected)")
        if refusal := self._refused(id, changes):
            return refusal
        if id not in self.providers:
            return absent("Identity Provider", id)
        self.providers[id].update(changes)
        return web.json_response({"identity_provider": self.providers[id]})

    def _refused(self, id: str, desired: Item) -> web.Response | None:
        for remote_id in desired.get("remote_ids") or ():
            if len(remote_id) > 64:
                return error(
                    400, f"Invalid input for field 'identity_provider/remote_ids/0': '{remote_id}' is too long"
                )
            if any(remote_id in item["remote_ids"] and item["id"] != id for item in self.providers.values()):
                return error(
                    409, f"Conflict occurred attempting to store identity_provider - Duplicate remote ID: {remote_id}."
                )
        return None

    async def _delete_provider(self, request: web.Request) -> web.Response:
        id = request.match_info["id"]
        if id not in self.providers:
            return absent("Identity Provider", id)
        self._drop_provider(id)
        return web.Response(status=204)

    # --- mappings

    async def _get_mapping(self, request: web.Request) -> web.Response:
        found = self.mappings.get(request.match_info["id"])
        return web.json_response({"mapping": found}) if found else absent("mapping", request.match_info["id"])

    async def _put_mapping(self, request: web.Request) -> web.Response:
        id, rules = request.match_info["id"], (await request.json())["mapping"]["rules"]
        if not rules:
            return error(400, "[] should be non-empty")
        if id in self.mappings:
            return error(409, f"Conflict occurred attempting to store mapping - Duplicate entry found with ID {id}.")
        version = (await request.json())["mapping"].get("schema_version", self.default_schema)
        if version not in self.schemas:
            return web.Response(status=500)
        self.mappings[id] = {"id": id, "rules": rules, "schema_version": version}
        return web.json_response({"mapping": self.mappings[id]}, status=201)

    async def _patch_mapping(self, request: web.Request) -> web.Response:
        id, rules = request.match_info["id"], (await request.json())["mapping"]["rules"]
        if not rules:
            return error(400, "[] should be non-empty")
        if id not in self.mappings:
            return absent("mapping", id)
        version = (await request.json())["mapping"].get("schema_version", self.default_schema)
        if version not in self.schemas:
            return web.Response(status=500)
        self.mappings[id] |= {"rules": rules, "schema_version": version}
        return web.json_response({"mapping": self.mappings[id]})

    async def _delete_mapping(self, request: web.Request) -> web.Response:
        if self.mappings.pop(request.match_info["id"], None) is None:
            return absent("mapping", request.match_info["id"])
        return web.Response(status=204)

    # --- protocols

    async def _list_protocols(self, request: web.Request) -> web.Response:
        id = request.match_info["id"]
        found = [{**item, "idp_id": id} for (provider, _), item in self.protocols.items() if provider == id]
        return web.json_response({"protocols": found, "links": {"next": None}})

    async def _put_protocol(self, request: web.Request) -> web.Response:
        key, desired = (request.match_info["id"], request.match_info["protocol"]), (await request.json())["protocol"]
        if desired["mapping_id"] not in self.mappings:
            return error(400, f"Invalid mapping id: {desired['mapping_id']}")
        if key[0] not in self.providers:
            return absent("Identity Provider", key[0])
        if key in self.protocols:
            return error(409, f"Conflict occurred attempting to store federation_protocol - Duplicate entry: {key[1]}.")
        self.protocols[key] = {"id": key[1], "remote_id_attribute": None, **desired}
        return web.json_response({"protocol": _shown(self.protocols[key])}, status=201)

    async def _patch_protocol(self, request: web.Request) -> web.Response:
        key, desired = (request.match_info["id"], request.match_info["protocol"]), (await request.json())["protocol"]
        if desired["mapping_id"] not in self.mappings:
            return error(400, f"Invalid mapping id: {desired['mapping_id']}")
        if key not in self.protocols:
            return absent("federated protocol", key[1])
        self.protocols[key].update(desired)
        return web.json_response({"protocol": _shown(self.protocols[key])})

    async def _delete_protocol(self, request: web.Request) -> web.Response:
        if self.protocols.pop((request.match_info["id"], request.match_info["protocol"]), None) is None:
            return absent("federated protocol", request.match_info["protocol"])
        return web.Response(status=204)

    # --- groups, roles, projects

    async def _list_groups(self, request: web.Request) -> web.Response:
        return web.json_response(
            {"groups": _filtered(self.groups, request, "domain_id", "name"), "links": {"next": None}}
        )

    async def _get_group(self, request: web.Request) -> web.Response:
        group = self.groups.get(request.match_info["id"])
        return web.json_response({"group": group}) if group else absent("group", request.match_info["id"])

    async def _get_by_id(self, request: web.Request) -> web.Response:
        kind, id = request.match_info["kind"], request.match_info["id"]
        found = getattr(self, f"{kind}s").get(id)
        return web.json_response({kind: {"enabled": True, **found}}) if found else absent(kind, id)

    async def _post_group(self, request: web.Request) -> web.Response:
        return self._post(self.groups, "group", (await request.json())["group"])

    async def _delete_group(self, request: web.Request) -> web.Response:
        return self._deleted(self.groups, "group", request.match_info["id"])

    async def _list_roles(self, request: web.Request) -> web.Response:
        desired = request.query.get("domain_id")
        found = [item for item in self._named(self.roles.values(), request) if item["domain_id"] == desired]
        return web.json_response({"roles": found, "links": {"next": None}})

    async def _list_inferences(self, _: web.Request) -> web.Response:
        implications = {"unused": [], **self.implications}
        rules = [
            {"prior_role": {"id": id}, "implies": [{"id": other} for other in ids]} for id, ids in implications.items()
        ]
        return web.json_response({"role_inferences": rules})

    async def _post_role(self, request: web.Request) -> web.Response:
        return self._post(self.roles, "role", {"domain_id": None, **(await request.json())["role"]})

    async def _delete_role(self, request: web.Request) -> web.Response:
        return self._deleted(self.roles, "role", request.match_info["id"])

    async def _list_projects(self, request: web.Request) -> web.Response:
        found = self._named(_filtered(self.projects, request, "domain_id", "parent_id"), request)
        return web.json_response({"projects": found, "links": {"next": None}})

    def _named(self, items: Iterable[Item], request: web.Request) -> list[Item]:
        return [item for item in items if self.is_same_name(item["name"], request.query.get("name", item["name"]))]

    def _is_taken(self, others: Iterable[Item], domain: str, name: str) -> bool:
        return any(item["domain_id"] == domain and self.is_same_name(item["name"], name) for item in others)

    async def _post_project(self, request: web.Request) -> web.Response:
        desired = (await request.json())["project"]
        if self._is_taken(self.projects.values(), desired["domain_id"], desired["name"]):
            return error(409, "Conflict occurred attempting to store project.")
        return self._post(self.projects, "project", desired)

    async def _patch_project(self, request: web.Request) -> web.Response:
        id, changes = request.match_info["id"], (await request.json())["project"]
        if id not in self.projects:
            return absent("project", id)

        project = self.projects[id]
        others = [item for item in self.projects.values() if item is not project]
        if "name" in changes and self._is_taken(others, project["domain_id"], changes["name"]):
            return error(500, "Keystone 30 crashes on a name that is taken.")
        has_enabled_child = any(item.get("parent_id") == id and item.get("enabled", True) for item in others)
        if changes.get("enabled") is False and has_enabled_child:
            return error(403, f"Cannot disable project {id} since its subtree contains enabled projects.")

        project |= changes
        return web.json_response({"project": project})

    async def _delete_project(self, request: web.Request) -> web.Response:
        return self._deleted(self.projects, "project", request.match_info["id"])

    def _post(self, table: dict[str, Item], kind: str, desired: Item) -> web.Response:
        if any((item["name"], item["domain_id"]) == (desired["name"], desired["domain_id"]) for item in table.values()):
            return error(
                409,
                f"Conflict occurred attempting to store {kind} - Duplicate entry found with name {desired['name']}.",
            )
        if desired["domain_id"] is not None and desired["domain_id"] not in self.domains:
            return absent("domain", desired["domain_id"])
        return web.json_response({kind: table[_add(table, **desired)]}, status=201)

    def _deleted(self, table: dict[str, Item], kind: str, id: str) -> web.Response:
        if id not in table:
            return absent(kind, id)
        self._drop(table, kind, id)
        return web.Response(status=204)

    # --- assignments

    async def _list_grants(self, request: web.Request) -> web.Response:
        query = dict(request.query)
        if query.get("scope.system") != "all":  # Keystone ignores any other value
            query.pop("scope.system", None)

        listed = [*self.user_assignments]
        for item in sorted(self.grants):
            if query.get("group.id") not in (None, item[2]):
                continue
            kind = item[0].split()[0].removesuffix("s")
            inherited = {"OS-INHERIT:inherited_to": "projects"} if item[0].endswith("inherited") else {}
            listed.append(
                {
                    "scope": {kind: {"all": True} if kind == "system" else {"id": item[1]}, **inherited},
                    "group": {"id": item[2]},
                    "role": {"id": item[3]},
                    "links": {},
                }
            )

        found = [item for item in listed if _matches(item, query)]
        if self.cacheable_assignments is not None and len(found) > self.cacheable_assignments:
            return web.Response(status=500, text="Internal Server Error")
        return web.json_response({"role_assignments": found, "links": {"next": None}})

    def _grant_of(self, request: web.Request) -> tuple[tuple[str, str, str, str], web.Response | None]:
        info = request.match_info
        scopes = {"domains": self.domains, "projects": self.projects, "system": {"all": {}}}[info["kind"]]
        kind = info["kind"] + (" inherited" if "inherited" in info else "")
        found = (kind, info.get("scope", "all"), info["group"], info["role"])
        for what, table, id in (
            ("role", self.roles, found[3]),
            (info["kind"][:-1], scopes, found[1]),
            ("group", self.groups, found[2]),
        ):
            if id not in table:
                return found, absent(what, id)
        return found, None

    async def _put_grant(self, request: web.Request) -> web.Response:
        grant, refusal = self._grant_of(request)
        if refusal:
            return refusal
        self.grants.add(grant)
        return web.Response(status=204)

    async def _delete_grant(self, request: web.Request) -> web.Response:
        grant, refusal = self._grant_of(request)
        if refusal or grant not in self.grants:
            return refusal or absent("role assignment with role", grant[3])
        self.grants.remove(grant)
        return web.Response(status=204)


def _add(table: dict[str, Item], **fields: Any) -> str:
    id = uuid.uuid4().hex
    table[id] = {"id": id, "description": "", **fields}
    return id


def _filtered(table: dict[Any, Item], request: web.Request, *names: str) -> list[Item]:
    return [
        item
        for item in table.values()
        if all(name not in request.query or item.get(name) == request.query[name] for name in names)
    ]


def _shown(protocol: Item) -> Item:
    """Keystone omits the remote ID attribute when it returns a single protocol."""
    return {name: value for name, value in protocol.items() if name != "remote_id_attribute"}


def _matches(assignment: Item, query: dict[str, str]) -> bool:
    ids = {f"{kind}.id": assignment.get(kind, {}).get("id") for kind in ("user", "group", "role")}
    ids |= {f"scope.{kind}.id": assignment["scope"].get(kind, {}).get("id") for kind in ("project", "domain")}
    ids["scope.system"] = "all" if "system" in assignment["scope"] else None
    return all(query.get(name, id) == id for name, id in ids.items())
