"""Handlers for client secrets, at most twenty per client.

Only a hash and the first characters are stored, so the value appears only in the response that creates it.
"""

from __future__ import annotations

import re
import secrets
import string
from datetime import datetime
from typing import Any

from .access import guard_clients
from .exchange import NO_CONTENT, Call, Response, json_response
from .model import Client, Secret, digest
from .parsing import as_fields, get_or_404, missing, refused, unreadable

CAP = 20
MARK = "pid_cs_"
"""How a generated secret begins since 3.3."""
ALPHABET = string.ascii_letters + string.digits
_RFC3339 = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)")


def _client(call: Call) -> Client:
    client: Client = get_or_404(call.store.clients, call.params["id"], call.fake.client_noun)
    return client


def read_all(call: Call) -> Response:
    return json_response(call.fake.serialize.secrets(_client(call)))


def create(call: Call) -> Response:
    body = as_fields(call.json() if call.request.body else None)
    value, expires = body.text("secret") or None, body.text("expiresAt")
    moment = None if expires is None else _moment(expires)
    if value is not None and not all(" " <= char <= "~" for char in value):
        raise refused(("secret", "printascii"))
    if value is not None and len(value) < 16:
        raise refused(("secret", "too_short"))
    client = _client(call)
    guard_clients(call, [client.id])
    if client.public or client.type == "cimd" or len(client.secrets) >= CAP:
        raise refused()
    if moment is not None and moment * 1e9 <= call.now:
        raise refused()
    return json_response(add_secret(call, client, value, expires), 201)


def _moment(text: str) -> float:
    if not _RFC3339.fullmatch(text):
        raise unreadable()
    try:
        return datetime.fromisoformat(text).timestamp()
    except ValueError:
        raise unreadable() from None


def add_secret(call: Call, client: Client, value: str | None, expires: str | None) -> dict[str, Any]:
    """Add a secret and return the only response that reveals it."""
    value = value or generated(call)
    secret = Secret(digest(value), call.fake.prefix_of(value), call.now, expires)
    client.secrets.append(secret)
    call.fake.issued_secrets.setdefault(client.id, []).append(value)
    return call.fake.serialize.secret(secret) | {"secret": value}


def generated(call: Call) -> str:
    """32 letters and digits after the mark; a test may force how the next ones begin."""
    forced = call.fake.forced_prefixes.popleft().removeprefix(MARK) if call.fake.forced_prefixes else ""
    mark = MARK if call.fake.level >= (3, 3) else ""
    return mark + forced + "".join(secrets.choice(ALPHABET) for _ in range(32 - len(forced)))


def delete(call: Call) -> Response:
    client = _client(call)
    guard_clients(call, [client.id])
    kept = [item for item in client.secrets if item.id != call.params["sid"]]
    if len(kept) == len(client.secrets):
        raise missing("Client secret")
    client.secrets = kept
    return NO_CONTENT
