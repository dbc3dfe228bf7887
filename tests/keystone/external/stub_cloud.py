"""A stub Keystone with the domain configuration API, user lookups and a web server's login redirect.

tests/e2e/existing checks the same behaviour on a real one.
"""

from __future__ import annotations

import hashlib
import uuid
from dataclasses import dataclass, field

from aiohttp import web
from tests.keystone.stub_federation import absent, error
from tests.keystone.stub_keystone import StubKeystone

BIND_PASSWORD = "bind-password"
USER = "u0"
UNREACHABLE_URL = "ldap://firewalled.test"
"""A directory that the operator reaches, and Keystone does not."""


@dataclass
class StubCloud(StubKeystone):
    from_database: bool = True
    configs: dict = field(default_factory=dict)
    files: dict = field(default_factory=dict)
    """The `[ldap]` section of each installed domain file, by domain name."""
    sql_users: dict = field(default_factory=dict)
    bind_password: str = BIND_PASSWORD
    failed_binds: int = 0
    redirect: str = ""
    methods: tuple = ("password", "token", "openid")

    def routes(self):
        config = "/v3/domains/{id}/config"
        return [
            *super().routes(),
            web.get(config, self._get_config),
            web.put(config, self._put_config),
            web.patch(config, self._patch_config),
            web.delete(config + "/{section}/{option}", self._delete_option),
            web.delete(config, self._delete_config),
            web.get("/v3/users", self._list_users),
            web.get("/v3/auth/OS-FEDERATION/{path:.*}", self._websso),
        ]

    def domain_id(self, name):
        return next(id for id, domain in self.domains.items() if domain["name"] == name)

    async def _login(self, request):
        if "password" not in (await request.json())["auth"]["identity"]:
            return web.json_response({"error": {"code": 401, "identity": {"methods": self.methods}}}, status=401)
        return await super()._login(request)

    async def _websso(self, _request):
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

    async def _list_users(self, request):
        domain = request.query["domain_id"]
        stored = self.configs.get(domain, {}).get("ldap")
        ldap = stored if self.from_database else self.files.get(self.domains[domain]["name"])
        if ldap is None:
            users = [{"id": uuid.uuid4().hex, "name": name} for name in self.sql_users.get(domain, ())]
        elif ldap["password"] != self.bind_password or UNREACHABLE_URL in ldap["url"]:
            self.failed_binds += UNREACHABLE_URL not in ldap["url"]
            return error(500, "An unexpected error prevented the server from fulfilling your request.")
        else:
            users = [{"id": hashlib.sha256(f"{domain}user{USER}".encode()).hexdigest(), "name": USER}]
        return web.json_response({"users": [u for u in users if request.query.get("name") in (None, u["name"])]})
