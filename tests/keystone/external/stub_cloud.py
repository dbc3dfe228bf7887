"""A stub Keystone with the domain configuration API, user and group lookups and a web server's login redirect.

tests/e2e/existing checks the same behaviour on a real one.
"""

import hashlib
import uuid
from collections.abc import Collection
from dataclasses import dataclass, field

from aiohttp import web
from tests.fakes.keystone.federation import absent, error
from tests.fakes.keystone.services import Services
from tests.fakes.keystone.strict import StubKeystone

from moorage.openstack.identity.directory import Directory

BIND_PASSWORD = "bind-password"
USER = "u0"
UNREACHABLE_URL = "ldap://firewalled.test"
"""A directory that the operator reaches, and Keystone does not."""
BRANCH_USER = "branch"


def users_with(ldap, more=()):
    """Return the names that these `[ldap]` options find."""
    users = [USER, BRANCH_USER] if ldap.get("query_scope") == "sub" else [USER]
    return [name for name in (*users, *more) if f"(!(uid={name}))" not in ldap.get("user_filter", "")]


def finds_group(ldap, name):
    return f"(!(cn={name}))" not in ldap.get("group_filter", "")


@dataclass
class StubCloud(StubKeystone):
    from_database: bool = True
    configs: dict = field(default_factory=dict)
    files: dict = field(default_factory=dict)
    """The `[ldap]` section of each installed domain file, by domain name."""
    sql_users: dict = field(default_factory=dict)
    directory_groups: dict = field(default_factory=dict)
    """The name of each group in the directory, by the value of its ID attribute."""
    broken_groups: Collection[str] = ()
    """Keystone fails to look these names up."""
    directory_is_down: bool = False
    unreachable: str = UNREACHABLE_URL
    bind_password: str = BIND_PASSWORD
    enabled: bool | str = True
    failed_binds: int = 0
    memberships: tuple = ()
    lists_groups: bool = False
    more_users: tuple = ()
    size_limit: int = 500
    """The directory refuses a search that finds more users."""
    redirect: str = ""
    via_redirect_uri: bool = False
    has_lua: bool = True
    methods: tuple = ("password", "token", "openid")
    openstack: Services = field(default_factory=Services)

    def routes(self):
        config = "/v3/domains/{id}/config"
        grant = "/v3/{kind:domains|projects}/{scope}/groups/{group:[0-9a-f]{64}}/roles/{role}"
        replaced = {("GET", "/v3/groups"), ("GET", "/v3/users"), ("GET", "/v3/users/{id}/groups")}
        return [
            web.get("/redirect_uri", self._websso),
            web.get("/v3/auth/OS-FEDERATION/moorage-lua", self._lua_check),
            web.get("/v3/groups/{id:[0-9a-f]{64}}/users", self._members),
            web.get("/v3/users/{id:[0-9a-f]{64}}", self._get_user),
            web.put(grant, self._put_directory_grant),
            web.delete(grant, self._delete_directory_grant),
            *(route for route in super().routes() if (route.method, route.path) not in replaced),
            *self.openstack.routes(),
            web.get("/v3/groups", self._list_groups),
            web.get(config, self._get_config),
            web.put(config, self._put_config),
            web.patch(config, self._patch_config),
            web.delete(config + "/{section}/{option}", self._delete_option),
            web.delete(config, self._delete_config),
            web.get("/v3/users", self._list_users),
            web.get("/v3/users/{id}/groups", self._groups_of_user),
            web.get("/v3/auth/OS-FEDERATION/{path:.*}", self._websso),
        ]

    def domain_id(self, name):
        return next(id for id, domain in self.domains.items() if domain["name"] == name)

    def map_group(self, domain, local_id):
        """Return a directory group's ID. Like Keystone, remember it even after the group is gone."""
        id = hashlib.sha256(f"{domain}group{local_id}".encode()).hexdigest()
        self.federated.groups[id] = {"id": id, "name": self.directory_groups[local_id], "domain_id": domain}
        return id

    async def _login(self, request):
        if "password" not in (await request.json())["auth"]["identity"]:
            return web.json_response({"error": {"code": 401, "identity": {"methods": self.methods}}}, status=401)
        return await super()._login(request)

    def catalog(self):
        return self.openstack.catalog()

    async def _lua_check(self, _request):
        return error(404, "not found") if self.has_lua else web.Response(status=403, text="moorage-needs-mod-lua")

    async def _websso(self, request):
        if self.via_redirect_uri and request.path != "/redirect_uri":
            return web.Response(status=302, headers={"Location": "/redirect_uri?iss=provider"})

        return web.Response(status=302, headers={"Location": self.redirect}) if self.redirect else error(400, "origin")

    async def _get_config(self, request):
        config = self.configs.get(request.match_info["id"])
        if config is None:
            return absent("config", request.match_info["id"])
        visible = {name: value for name, value in config["ldap"].items() if name != "password"}
        return web.json_response({"config": config | {"ldap": visible}})

    async def _put_config(self, request):
        self.configs[request.match_info["id"]] = (await request.json())["config"]
        return web.json_response({}, status=201)

    async def _patch_config(self, request):
        for section, options in (await request.json())["config"].items():
            self.configs[request.match_info["id"]][section].update(options)
        return web.json_response({})

    async def _delete_option(self, request):
        path = request.match_info
        del self.configs[path["id"]][path["section"]][path["option"]]
        return web.Response(status=204)

    async def _delete_config(self, request):
        self.configs.pop(request.match_info["id"], None)
        return web.Response(status=204)

    def _ldap_of(self, domain):
        stored = self.configs.get(domain, {}).get("ldap")
        return stored if self.from_database else self.files.get(self.domains[domain]["name"])

    def _bind_error(self, ldap):
        if ldap is None:
            return None

        is_reachable = self.unreachable not in ldap["url"] and not self.directory_is_down
        if is_reachable and ldap["password"] == self.bind_password:
            return None

        self.failed_binds += is_reachable
        return error(500, "An unexpected error prevented the server from fulfilling your request.")

    def _directory_users(self, domain, ldap):
        ids = {
            hashlib.sha256(f"{domain}user{name}".encode()).hexdigest(): name
            for name in users_with(ldap, self.more_users)
        }
        return [{"id": id, "name": name, "enabled": self.enabled, "domain_id": domain} for id, name in ids.items()]

    async def _get_user(self, request):
        id = request.match_info["id"]
        directories = {domain: ldap for domain in self.domains if (ldap := self._ldap_of(domain))}
        users = [user for domain, ldap in directories.items() for user in self._directory_users(domain, ldap)]

        found = self.federated.users.get(id) or next((user for user in users if user["id"] == id), None)
        return web.json_response({"user": {"enabled": True, **found}}) if found else absent("user", id)

    async def _list_users(self, request):
        if "idp_id" in request.query:
            return await self.federated.list_users(request)

        domain = request.query["domain_id"]
        ldap = self._ldap_of(domain)
        if (failure := self._bind_error(ldap)) is not None:
            return failure

        if ldap is None:
            users = [{"id": uuid.uuid4().hex, "name": name} for name in self.sql_users.get(domain, ())]
            users += [user for user in self.federated.users.values() if user.get("domain_id") == domain]
        else:
            users = self._directory_users(domain, ldap)

        name, prefix = request.query.get("name"), request.query.get("name__istartswith", "")
        users = [user for user in users if name in (None, user["name"]) and user["name"].startswith(prefix)]
        if ldap is not None and len(users) > self.size_limit:
            return error(500, "Number of User/Group entities returned by LDAP exceeded size limit.")
        return web.json_response({"users": users})

    async def _members(self, request):
        domain = self.federated.groups.get(request.match_info["id"], {}).get("domain_id")
        user = {"id": "1" * 64, "name": USER, "enabled": self.enabled, "domain_id": domain}
        return web.json_response({"users": [user]})

    async def _groups_of_user(self, request):
        if request.match_info["id"] in self.federated.users and not self.memberships:
            return await self.federated.groups_of_user(request)
        return web.json_response({"groups": [{"id": id} for id in self.memberships]})

    async def _list_groups(self, request):
        domain = request.query.get("domain_id")
        ldap = self._ldap_of(domain) if domain in self.domains else None
        if ldap is None:
            return await self.federated._list_groups(request)
        if (failure := self._bind_error(ldap)) is not None:
            return failure

        wanted = request.query.get("name", "").lower()
        if wanted in self.broken_groups:
            return error(500, "An unexpected error prevented the server from fulfilling your request.")

        assert wanted or self.lists_groups, "a directory may have 100,000 groups"
        ids = [self.map_group(domain, id) for id, name in self.directory_groups.items() if wanted in ("", name.lower())]
        groups = [self.federated.groups[id] for id in ids]
        return web.json_response({"groups": [group for group in groups if finds_group(ldap, group["name"])]})

    async def _put_directory_grant(self, request):
        failure = self._group_read_error(request)
        return await self.federated._put_grant(request) if failure is None else failure

    async def _delete_directory_grant(self, request):
        """Keystone reads the group first, but accepts that it no longer exists."""
        failure = self._group_read_error(request)
        return await self.federated._delete_grant(request) if failure is None else failure

    def _group_read_error(self, request):
        group = self.federated.groups.get(request.match_info["group"])
        return self._bind_error(self._ldap_of(group["domain_id"])) if group else None


def fail_group_lookups(monkeypatch, error):
    async def group_names(_directory, _user):
        raise error

    monkeypatch.setattr(Directory, "group_names", group_names)
