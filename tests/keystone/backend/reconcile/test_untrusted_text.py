"""Conditions and events never quote a provider, and quote Keystone only as one bounded, redacted line."""

import json
import re
from collections.abc import AsyncIterator, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from tests.keystone.backend.descriptors import (
    ENTITY,
    ISSUER,
    descriptor,
    discovery_bytes,
    key_descriptor,
    provider,
    sign_on,
)
from tests.keystone.backend.harness import KEY, Harness, harness
from tests.keystone.backend.waiting import settle

from moorage.core.remote_errors import MAX_MESSAGE_LENGTH
from moorage.keystone.backend_settings.oidc import metadata as metadata_oidc
from moorage.keystone.backend_settings.render_inputs import Document
from moorage.keystone.backend_settings.saml import metadata as metadata_saml
from moorage.runtime.spec import Event

pytestmark = pytest.mark.case("S7")

MARKER = "eve-was-here"
PASSWORD = "admin-password"
HOSTILE = f"line\r\nReady=True\x1b[31m\x00 {MARKER} {PASSWORD} $TOKEN \u2028<script>{'A' * 5000}"
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029]")
MAX_OWN_TEXT = 600
"""The most characters that Moorage adds around quoted text."""


# --- Keystone

BODIES = {
    "its own error": json.dumps({"error": {"code": "STATUS", "message": HOSTILE, "title": HOSTILE}}),
    "a page": f"<html>{HOSTILE}</html>",
    "another shape": json.dumps({MARKER: HOSTILE, "error": HOSTILE}),
    "nothing": "",
}
STATUSES = (302, 400, 401, 403, 409, 413, 500, 503)
REQUESTS = (
    "GET /v3/domains",
    "POST /v3/domains",
    "GET .*/identity_providers",
    "PUT .*/identity_providers/acme$",
    "PATCH .*/identity_providers",
    "PUT .*/mappings/",
    "PUT .*/protocols/",
    "GET /v3/groups",
    "POST /v3/groups",
    "GET /v3/roles",
    "PUT .*/roles/",
    "POST /v3/auth/tokens",
)


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as opened:
        yield opened


async def _visible_texts(env: Harness, events: list[Event]) -> list[str]:
    """Collect all user-visible text after these reconciles."""
    stored = await env.stored()
    assert stored is not None
    conditions = [item["message"] for item in (stored.get("status") or {}).get("conditions") or ()]
    return [
        *conditions,
        *(event.message for event in events),
        json.dumps(stored.get("status") or {}, ensure_ascii=False),
    ]


def _assert_sanitized(text: str, whole: str, *tokens: str) -> None:
    for secret in (PASSWORD, *tokens):
        assert secret not in text, whole
    assert not _CONTROL.search(text), whole
    assert "A" * (MAX_MESSAGE_LENGTH + 1) not in text, whole


@pytest.mark.slow
@pytest.mark.parametrize("body", BODIES)
@pytest.mark.sample(1)
async def test_keystone_errors_are_quoted_as_one_bounded_redacted_line(env: Harness, body: str) -> None:
    await env.oidc()
    events: list[Event] = []
    for pattern in REQUESTS:
        for status in STATUSES:
            env.stub.fail(pattern, status, body=BODIES[body].replace('"STATUS"', str(status)), times=3)
            await settle(env, events)
            env.stub.failures.clear()
            for text in await _visible_texts(env, events):
                _assert_sanitized(text, f"{pattern} {status}: {text}", *env.stub.tokens)
        await env.attach(KEY.name)
    await settle(env, events)
    assert all(len(event.message) <= MAX_MESSAGE_LENGTH + MAX_OWN_TEXT for event in events)
    assert any(" answered " in event.message for event in events), "no error was reported"


# --- providers


def _discovery() -> Iterator[tuple[str, bytes]]:
    """Invalid discovery documents with untrusted text in each position."""
    good = json.loads(discovery_bytes())
    for name in ("issuer", "authorization_endpoint", "token_endpoint", "jwks_uri", "introspection_endpoint"):
        for value in (
            HOSTILE,
            f"javascript:{MARKER}",
            f"https://{MARKER}@idp.example.org/",
            [MARKER],
            {MARKER: MARKER},
        ):
            yield f"{name} {type(value).__name__}", json.dumps({**good, name: value}).encode()
    yield "text", HOSTILE.encode()
    yield "a list", json.dumps([HOSTILE]).encode()
    yield "twice", f'{{"{MARKER}": 1, "{MARKER}": 2}}'.encode()
    yield "a number", json.dumps({**good, MARKER: 10**40}).encode()
    yield "deep", json.dumps({**good, MARKER: _deep(300)}).encode()
    yield "large", json.dumps({**good, MARKER: "A" * 600_000}).encode()
    yield "bytes", b"\xff\xfe\x00" + MARKER.encode()


def _deep(levels: int) -> Any:
    value: Any = MARKER
    for _ in range(levels):
        value = [value]
    return value


def _descriptors() -> Iterator[tuple[str, str]]:
    """Invalid SAML metadata with untrusted text in each position."""
    yield "entityID", descriptor(entity=f"https://{MARKER}")
    yield "validUntil", descriptor(more=f'validUntil="{MARKER}"')
    yield "protocol", descriptor(provider(protocol=MARKER))
    yield "location", descriptor(provider(key_descriptor("AAAA"), sign_on(f"javascript:{MARKER}")))
    yield "binding", descriptor(provider(key_descriptor("AAAA"), sign_on(binding=MARKER)))
    yield "certificate", descriptor(provider(key_descriptor(MARKER), sign_on()))
    yield "a second one", descriptor(f'<md:EntityDescriptor entityID="{MARKER}"/>')
    yield "broken", f"<{MARKER}><{MARKER}>"
    yield "entity", f"<!DOCTYPE {MARKER} [<!ENTITY {MARKER} '{MARKER}'>]><x>&{MARKER};</x>"
    yield "undefined entity", descriptor(f"&{MARKER};")
    yield "root", f"<{MARKER} xmlns='urn:{MARKER}'/>"
    yield "encoding", f"<?xml version='1.0' encoding='{MARKER}'?><x/>"
    yield "text", HOSTILE


@pytest.mark.parametrize(
    ("name", "content"), [*_discovery()], ids=lambda value: value if isinstance(value, str) else ""
)
def test_discovery_document_is_never_quoted(name: str, content: bytes) -> None:
    found = metadata_oidc.parse(content, ISSUER)
    assert not isinstance(found, Document), name
    _assert_sanitized(found.message, found.message)
    assert MARKER not in found.message
    assert len(found.message) <= MAX_MESSAGE_LENGTH + MAX_OWN_TEXT


@pytest.mark.parametrize(("name", "content"), [*_descriptors()], ids=lambda value: value[:20])
def test_saml_metadata_is_never_quoted(name: str, content: str) -> None:
    """This includes the XML parser's errors, which quote the document."""
    found = metadata_saml.parse(content, ENTITY, now=datetime(2030, 1, 1, tzinfo=UTC))
    assert not isinstance(found, Document), name
    _assert_sanitized(found.message, found.message)
    assert MARKER not in found.message
    assert len(found.message) <= MAX_MESSAGE_LENGTH + MAX_OWN_TEXT
