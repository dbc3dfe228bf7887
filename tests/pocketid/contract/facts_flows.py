"""Replay scripts for the recordings of logins, assertions and redirects (16 and 23 to 25)."""

import base64
import hashlib
import itertools
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from typing import Any
from urllib.parse import urlencode

from aiohttp import web
from tests.fakes.idp.keys import SigningKey
from tests.fakes.pocketid.jose import claims_of
from tests.pocketid.contract.replay import Replay, before, fact

_CLIENT = "/api/oidc/clients/app"
_VERIFIERS = ("verifier-one-0123456789-0123456789-0123456789", "verifier-two-0123456789-0123456789-0123456789")


def _challenge(verifier: str) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).decode().rstrip("=")


@before("16-code-flow", 7)
async def ann_signs_in(replayer: Replay) -> None:
    replayer.bearer = await replayer.log_in(replayer.names.values["<id2>"])
    replayer.names.values |= {
        "<session>": replayer.bearer,
        "<challenge>": _challenge(_VERIFIERS[0]),
        "<challenge2>": _challenge(_VERIFIERS[1]),
        "<verifier>": _VERIFIERS[0],
    }


@before("16-code-flow", 24, 54)
async def token_for_userinfo(replayer: Replay) -> None:
    replayer.bearer = replayer.names.values["<access_token>"]


@before("16-code-flow", 25, 57)
async def session_again(replayer: Replay) -> None:
    replayer.bearer = replayer.names.values["<session>"]


@fact("16-code-flow", 15)
async def id_token(replayer: Replay) -> Any:
    claims = claims_of(replayer.names.values["<id_token>"])
    beside = replayer.line["fact"]["alsoPresent"]
    assert all(name in claims for name in beside)
    return {"claims": {name: value for name, value in claims.items() if name not in beside}, "alsoPresent": beside}


@fact("16-code-flow", 16)
async def user_access_token(replayer: Replay) -> Any:
    return {"claims": claims_of(replayer.names.values["<access_token>"]), "typ": "JWT"}


@fact("16-code-flow", 55)
async def preview(replayer: Replay) -> Any:
    reply = await replayer.send("GET", f"{_CLIENT}/preview/{replayer.names.values['<id2>']}?scopes=openid+profile")
    body = reply.json
    keys = {f"{name}Keys": sorted(body[name]) for name in ("idToken", "userInfo")}
    return {"status": reply.status, "members": sorted(body), **keys}


@fact("16-code-flow", 58)
async def pushed_request(replayer: Replay) -> Any:
    replayer.bearer = replayer.names.values["<session>"]
    form = {
        "redirect_uri": "https://app.example/cb",
        "response_type": "code",
        "state": "state-0123456789",
        "scope": "openid",
    }
    kind = {"Content-Type": "application/x-www-form-urlencoded"}
    sent = urlencode(form).encode()
    reply = await replayer.send("POST", "/api/oidc/par", auth="basic app:code-flow-secret-01", headers=kind, data=sent)
    body = reply.json
    replayer.names.values["<request_uri>"] = body["request_uri"]
    prefix = body["request_uri"].rpartition(":")[0]
    return {"status": reply.status, "members": sorted(body), "prefix": prefix, "expires_in": body["expires_in"]}


# --- assertions


class Issuer:
    """An external token issuer that serves two key sets and logs the paths fetched."""

    def __init__(self) -> None:
        self.key, self.other, self.stranger = SigningKey(), SigningKey(), SigningKey()
        self.fetched: list[str] = []
        self.url = ""
        self._runner: web.ServerRunner | None = None

    async def start(self) -> None:
        async def handle(request: web.BaseRequest) -> web.StreamResponse:
            self.fetched.append(request.path)
            key = self.other if request.path == "/keys/other.json" else self.key
            return web.json_response({"keys": [key.jwk]})

        self._runner = web.ServerRunner(web.Server(handle), shutdown_timeout=0.5)
        await self._runner.setup()
        await web.TCPSite(self._runner, "127.0.0.1", 0).start()
        self.url = f"http://127.0.0.1:{self._runner.addresses[0][1]}"

    async def stop(self) -> None:
        if self._runner:
            await self._runner.cleanup()

    def assertion(self, app: str, key: SigningKey | None = None, **changed: Any) -> str:
        claims = {"iss": self.url, "sub": "app", "aud": app, "exp": int(time.time()) + 300, "jti": str(uuid.uuid4())}
        whole = {name: value for name, value in (claims | changed).items() if value is not None}
        return (key or self.key).jwt(whole)


_issuers: dict[int, Issuer] = {}


async def stop_issuers() -> None:
    """Stop the issuers that replay scripts started."""
    while _issuers:
        await _issuers.popitem()[1].stop()


@before("23-federated-token", 1)
async def issuer_comes_up(replayer: Replay) -> None:
    found = _issuers[id(replayer)] = Issuer()
    await found.start()
    replayer.names.values["<external issuer>"] = found.url


_OWN = {"sub": "system:sa:x", "aud": "aud-x"}
_ASSERTIONS: dict[int, Callable[[Issuer, str], str]] = {
    2: lambda idp, app: idp.assertion(app),
    4: lambda idp, app: idp.assertion(app),
    5: lambda idp, app: idp.assertion(app, sub="other"),
    6: lambda idp, app: idp.assertion("https://other.example"),
    7: lambda idp, app: idp.assertion(app, aud=["x", app]),
    8: lambda idp, app: idp.assertion(app, exp=None),
    9: lambda idp, app: idp.assertion(app, exp=int(time.time()) - 600),
    10: lambda idp, app: idp.assertion(app, iss="https://other.example"),
    11: lambda idp, app: idp.assertion(app, iss=None),
    12: lambda idp, app: idp.assertion(app, idp.stranger),
    13: lambda idp, app: idp.assertion(app),
    16: lambda idp, app: idp.assertion(app, idp.other, **_OWN),
    18: lambda idp, app: idp.assertion(app, idp.other, jti=None, **_OWN),
    19: lambda idp, app: idp.assertion(app, idp.other),
    22: lambda idp, app: idp.assertion(app, sub="a"),
    23: lambda idp, app: idp.assertion(app, sub="b"),
    25: lambda idp, app: idp.assertion(app),
}


@before("23-federated-token", *_ASSERTIONS)
async def assertion(replayer: Replay) -> None:
    replayer.names.values["<assertion>"] = _ASSERTIONS[replayer.line["n"]](_issuers[id(replayer)], replayer.url)


@fact("23-federated-token", 3, 20)
async def where_keys_came_from(replayer: Replay) -> Any:
    return {"paths": [path for path, _ in itertools.groupby(_issuers[id(replayer)].fetched)]}


# --- redirects


@before("24-redirect-match", 1)
@before("25-insecure-callbacks-off", 1)
async def somebody_signs_in(replayer: Replay) -> None:
    user = (await replayer.call("POST", "/api/users", {"username": "ann", "email": "ann@example.com"}))["id"]
    replayer.bearer = await replayer.log_in(user)


@fact("24-redirect-match", *range(2, 18))
async def redirects(replayer: Replay) -> Any:
    pattern = replayer.line["case"].removeprefix("registered ")
    await replayer.call("PUT", _CLIENT, {"name": "app", "skipConsent": True, "callbackURLs": [pattern]})
    return {"atAuthorize": {url: await _redirect(replayer, url) for url in replayer.line["fact"]["atAuthorize"]}}


async def _redirect(replayer: Replay, url: str) -> str:
    params = {
        "client_id": "app",
        "redirect_uri": url,
        "response_type": "code",
        "scope": "openid",
        "state": "state-0123456789",
    }
    reply = await replayer.send("GET", f"/authorize?{urlencode(params)}", auth="bearer")
    with suppress(KeyError):
        if reply.headers["Location"].startswith((f"{url}?code=", f"{url}&code=")):
            return "accepted"
    return "refused, no redirect to it"


@before("24-redirect-match", 18)
async def no_callback(replayer: Replay) -> None:
    await replayer.call("PUT", _CLIENT, {"name": "app", "skipConsent": True})
