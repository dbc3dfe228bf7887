"""Replay a file from recorded/ against a fresh fake over HTTP, reporting differences as `file n: message`.

Per-file scripts supply what the recording omits, such as the owner of `other key` or setup between lines. `before(file,
n)` runs before a line, and `fact(file, n)` replaces a line that summarises several exchanges.
"""

import base64
import io
import json
import re
import time
import uuid
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

import aiohttp
from tests.fakes.pocketid import Fake, serving
from tests.fakes.pocketid.logos import PNG
from tests.pocketid.contract.matching import Names, differences, projected
from yarl import URL

RECORDED = Path(__file__).parent / "recorded"
LARGE = 1_000_000
"""Bytes from which a body is streamed."""
Script = Callable[["Replay"], Awaitable[Any]]
_FACTS: dict[tuple[str, int], Script] = {}
_BEFORE: dict[tuple[str, int], Script] = {}
FAKES: dict[str, Callable[[], Fake]] = {
    "18-rate-limit": lambda: _fake(limited=True),
    "19-env-config": lambda: _fake(
        config={"cimdUrlAllowlist": '["https://app.example/"]', "requireUserEmail": "false"}
    ),
    "20-time-zone": lambda: _fake(zone_minutes=330),
}


def _fake(**options: Any) -> Fake:
    """Build a fake like the recorded server: 2.14 features, and "unknown" as its version."""
    fake = Fake("unknown", level=(2, 14), **options)
    fake.web_ui = False
    return fake


def fact(file: str, *numbers: int) -> Callable[[Script], Script]:
    """Register a script that computes the `fact` value of these lines."""
    return _register(_FACTS, file, numbers)


def before(file: str, *numbers: int) -> Callable[[Script], Script]:
    """Register a script that runs before these lines, for setup that was not recorded."""
    return _register(_BEFORE, file, numbers)


def _register(table: dict[tuple[str, int], Script], file: str, numbers: tuple[int, ...]) -> Callable[[Script], Script]:
    def keep(script: Script) -> Script:
        table.update({(file, number): script for number in numbers})
        return script

    return keep


@dataclass
class Reply:
    status: int
    headers: Any
    content: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.content)


@dataclass
class Replay:
    """The state of one file's replay. `line` is the one being played."""

    fake: Fake
    url: str
    http: aiohttp.ClientSession
    names: Names = field(default_factory=Names)
    other_key: str = "another-key-0123456789"
    bearer: str = "no-token"
    line: dict[str, Any] = field(default_factory=dict)
    last: Reply | None = None
    found: list[str] = field(default_factory=list)

    async def send(
        self, method: str, path: str, *, auth: str = "", headers: dict[str, str] | None = None, **body: Any
    ) -> Reply:
        """Send a request to an already encoded `path`.

        `auth` is "" for the valid key, `none`, `other key`, `bearer` or `basic id:secret`.
        """
        sent = {**self._auth(auth), **(headers or {})}
        if "json" in body:
            body = {"data": json.dumps(body["json"]).encode()}
            sent = {"Content-Type": "application/json", **sent}
        if len(body.get("data") or b"") > LARGE:
            body = {"data": io.BytesIO(body["data"])}
        url = URL(f"{self.url}{path}", encoded=True)
        async with self.http.request(method, url, headers=sent, allow_redirects=False, **body) as response:
            return Reply(response.status, response.headers, await response.read())

    async def call(self, method: str, path: str, body: Any = None, **options: Any) -> Any:
        """Send a request that must succeed, and return its JSON body."""
        reply = (
            await self.send(method, path, json=body, **options)
            if body is not None
            else await self.send(method, path, **options)
        )
        assert reply.status < 300, (method, path, reply.status, reply.content)
        return reply.json if reply.content else None

    async def log_in(self, user: str) -> str:
        """A session of that user."""
        code = (await self.call("POST", f"/api/users/{user}/one-time-access-token", {"ttl": "60m"}))["token"]
        reply = await self.send("POST", f"/api/one-time-access-token/{code}", auth="none")
        return re.match(r"access_token=([^;]+)", reply.headers["Set-Cookie"])[1]  # type: ignore[index]

    def _auth(self, how: str) -> dict[str, str]:
        if how.startswith("basic "):
            return {"Authorization": "Basic " + base64.b64encode(self.names.filled(how[6:]).encode()).decode()}
        return {
            "": {"X-API-Key": self.fake.api_key}, "none": {}, "other key": {"X-API-Key": self.other_key},
            "bearer": {"Authorization": f"Bearer {self.bearer}"},
        }[how]  # fmt: skip


async def replay(file: str) -> list[str]:
    """Replay a recording and return the differences."""
    lines = [json.loads(line) for line in (RECORDED / f"{file}.jsonl").read_text().splitlines()]
    fake = FAKES.get(file, _fake)()
    fake.insecure_callbacks = file != "25-insecure-callbacks-off"
    jar = aiohttp.DummyCookieJar()
    async with serving(fake) as url, aiohttp.ClientSession(cookie_jar=jar, skip_auto_headers=["Content-Type"]) as http:
        replayer = Replay(fake, url, http)
        replayer.names.values |= {"<app>": url, "<the valid key>": fake.api_key}
        for line in lines:
            replayer.line = line
            if (file, line["n"]) in _BEFORE:
                await _BEFORE[file, line["n"]](replayer)
            body = await _fact(replayer, file) if "fact" in line else await _exchange(replayer)
            replayer.found += [f"{file} {line['n']}: {why}" for why in body]
    return replayer.found


async def _fact(replayer: Replay, file: str) -> list[str]:
    script = _FACTS.get((file, replayer.line["n"]))
    if script is None:
        return ["a fact that nothing checks"]
    return differences(replayer.names, replayer.names.filled(replayer.line["fact"]), await script(replayer))


async def _exchange(replayer: Replay) -> list[str]:
    line = replayer.line
    path = line["path"] if "~" in line["path"] or "%" in line["path"] else _path(replayer, line)
    query = _pairs(replayer, line.get("query", []))
    headers, body = _body(replayer, line)
    headers |= replayer.names.filled(line.get("headers", {}))
    reply = await replayer.send(
        line["method"], path + (f"?{query}" if query else ""), auth=line.get("auth", ""), headers=headers, data=body
    )
    replayer.last = reply
    return _compare(replayer, line, reply)


def _path(replayer: Replay, line: dict[str, Any]) -> str:
    """Fill in the line's path template."""
    args = {name: _known(replayer, value) for name, value in line.get("args", {}).items()}
    if "{id}" in line["path"] and "id" not in args:
        args["id"] = replayer.names.values["<id1>"]
    return re.sub(r"\{(\w+)\}", lambda found: quote(args[found[1]], safe="~"), line["path"])


def _known(replayer: Replay, value: Any) -> Any:
    """Fill in placeholders. An unbound ID becomes a random one that does not exist."""
    if isinstance(value, dict):
        return {key: _known(replayer, item) for key, item in value.items()}
    if isinstance(value, list):
        return [_known(replayer, item) for item in value]
    if isinstance(value, str) and re.fullmatch(r"<id\d+>", value):
        return replayer.names.values.setdefault(value, str(uuid.uuid4()))
    if isinstance(value, str) and value.startswith("<time "):
        return _moment(replayer, value)
    return replayer.names.filled(value)


def _moment(replayer: Replay, shape: str) -> str:
    """Return a time on the server's clock. "in 2 s" also stops the clock, so only a script can make it expire."""
    case, clock = replayer.line["case"], replayer.fake.clock
    if "in 2 s" in case:
        clock.stopped = time.time_ns()
    now = datetime.fromtimestamp(clock.now() / 1e9, UTC)
    away = timedelta(days=-1) if "past" in case else timedelta(seconds=2) if "in 2 s" in case else timedelta(days=30)
    zone = timezone(timedelta(hours=2)) if "offset" in shape else UTC
    text = (now + away).astimezone(zone).replace(microsecond=123456 if "frac" in shape else 0).isoformat()
    return text.replace("+00:00", "Z")


def _body(replayer: Replay, line: dict[str, Any]) -> tuple[dict[str, str], Any]:
    if "form" in line:
        return {"Content-Type": "application/x-www-form-urlencoded"}, _pairs(replayer, line["form"]).encode()
    if "request" in line:
        return {"Content-Type": "application/json"}, json.dumps(_known(replayer, line["request"])).encode()
    kind = line.get("contentType")
    if "raw" not in line:
        return {}, None
    if kind == "multipart/form-data":
        return _multipart(line["raw"])
    if found := re.fullmatch(r"<(\d+) bytes>", line["raw"]):
        head, tail = f'{{"name":"{line["response"]["name"]}","x":"'.encode(), b'"}'
        return {"Content-Type": kind}, head + b"x" * (int(found[1]) - len(head) - len(tail)) + tail
    return ({"Content-Type": kind} if kind else {}), line["raw"].encode()


def _pairs(replayer: Replay, pairs: list[list[str]]) -> str:
    return urlencode([tuple(pair) for pair in replayer.names.filled(pairs)])


def _multipart(raw: str) -> tuple[dict[str, str], bytes]:
    found = re.fullmatch(r"<part (\w+), file name (\S+), (\d+) bytes in all>", raw)
    assert found
    size = 41 if found[2] == "d.svg" else 3 * 1024 * 1024 if int(found[3]) > 2_000_000 else 68
    head = f'--b0\r\nContent-Disposition: form-data; name="{found[1]}"; filename="{found[2]}"\r\n\r\n'.encode()
    return {"Content-Type": "multipart/form-data; boundary=b0"}, head + PNG.ljust(size, b"x") + b"\r\n--b0--\r\n"


# --- comparing responses


def _compare(replayer: Replay, line: dict[str, Any], reply: Reply) -> list[str]:
    names = replayer.names
    names.values["<same as header X-Request-ID>"] = reply.headers.get("X-Request-ID", "")
    found = [] if reply.status == line["status"] else [f"status: recorded {line['status']}, answered {reply.status}"]
    if "response" in line:
        found += _compare_json(names, line, reply)
    for name, value in line.get("responseHeaders", {}).items():
        found += differences(names, value, reply.headers.get(name), path=name)
    for member, header in (
        ("cacheControl", "Cache-Control"),
        ("retryAfter", "Retry-After"),
        ("responseType", "Content-Type"),
    ):
        if member in line:
            found += differences(names, line[member], reply.headers.get(header), path=header)
    if sized := re.match(r"<(\d+) bytes", line.get("responseBody", "")):
        found += differences(names, int(sized[1]), len(reply.content), path="size")
    if line.get("responseBody") == "<html>" and not reply.content:
        found.append("no page")
    if "setCookie" in line:
        expected = re.escape(line["setCookie"][0]).replace("<value>", "[^;]+")
        found += [] if re.fullmatch(expected, reply.headers.get("Set-Cookie", "")) else ["Set-Cookie: another"]
    return found + (
        _compare_location(names, line["location"], reply.headers.get("Location", "")) if "location" in line else []
    )


def _compare_json(names: Names, line: dict[str, Any], reply: Reply) -> list[str]:
    try:
        body = reply.json
    except ValueError:
        return ["the answer is no JSON"]
    body = projected(line["project"], body) if "project" in line else body
    return differences(names, line["response"], body, unordered=line.get("arbitraryOrder", False))


def _compare_location(names: Names, want: str, got: str) -> list[str]:
    """Address and parameters, in whatever encoding."""
    expected, given = urlsplit(want.replace("<app>", names.values["<app>"])), urlsplit(got)
    found = differences(
        names, f"{expected.scheme}://{expected.netloc}{expected.path}", f"{given.scheme}://{given.netloc}{given.path}"
    )
    params = [dict(parse_qsl(part, keep_blank_values=True)) for part in (expected.query, given.query)]
    return found + differences(names, params[0], params[1], path="Location")
