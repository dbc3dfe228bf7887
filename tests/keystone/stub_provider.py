"""Respond to the provider probes in memory, in place of `Sessions.send`."""

import base64
import json
from dataclasses import dataclass, field
from urllib.parse import unquote

from moorage.http.ssrf import FetchFailed, Reply

ISSUER = "https://idp.acme.test/staff"


@dataclass
class StubProvider:
    """`accepted` and `rejected` are the responses to an invalid code. `attempts` lists the secrets received."""

    secret: str = "client-secret"
    authority: bytes = b""
    system_authorities: bytes = b""
    is_down: bool = False
    accepted: tuple = (400, {"error": "invalid_grant"})
    rejected: tuple = (401, {"error": "invalid_client"})
    attempts: list = field(default_factory=list)

    async def __call__(self, url, *, limit, roots=None, form=None, headers=None, verify=True):
        if self.is_down:
            raise FetchFailed(url)
        if verify and self.authority not in (roots or self.system_authorities):
            raise FetchFailed(url)

        status, body = self._respond(url, headers)
        return Reply(status, json.dumps(body).encode())

    def _respond(self, url, headers):
        if url == f"{ISSUER}/.well-known/openid-configuration":
            return 200, {"issuer": ISSUER}

        match url.rpartition("/")[2]:
            case "token":
                return self.accepted if self._authenticates(headers) else self.rejected
            case "introspect":
                return (200, {"active": False}) if self._authenticates(headers) else self.rejected
            case "keys" | "certs":
                return 200, {"keys": []}
            case "sso":
                return 400, "a parameter is missing"
        return 404, "not found"

    def _authenticates(self, headers):
        pair = base64.b64decode(headers["Authorization"].removeprefix("Basic ")).decode()
        client, secret = map(unquote, pair.split(":"))
        self.attempts.append(secret)
        return (client, secret) == ("keystone", self.secret)
