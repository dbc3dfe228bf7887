"""One stub for Keystone's login and Cinder's API."""

from dataclasses import dataclass, field

from aiohttp import web


@dataclass
class StubApi:
    """The numbers are the statuses of its responses, and `passwords` those of the logins so far."""

    login: int = 201
    request: int = 200
    unknown_token: int = 401
    role: str = "service"
    catalog: list | None = None
    passwords: list = field(default_factory=list)

    def application(self):
        app = web.Application()
        app.router.add_get("/", self._versions)
        app.router.add_get("/healthcheck", self._versions)
        app.router.add_post("/v3/auth/tokens", self.log_in)
        app.router.add_get("/v3/os-availability-zone", self.zones)
        return app

    async def _versions(self, _request):
        return web.json_response({"versions": []})

    async def log_in(self, request):
        self.passwords.append((await request.json())["auth"]["identity"]["password"]["user"]["password"])
        token = {"expires_at": "2999-01-01T00:00:00Z", "roles": [{"name": self.role}]}
        token |= {} if self.catalog is None else {"catalog": self.catalog}
        return web.json_response({"token": token}, status=self.login, headers={"X-Subject-Token": "valid"})

    async def zones(self, request):
        return web.Response(status=self.request if request.headers["X-Auth-Token"] == "valid" else self.unknown_token)
