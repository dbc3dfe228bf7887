"""A support bundle hides secrets in objects and logs, and keeps the rest."""

import json
import time
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorage.app.systems import KINDS
from moorage.core.redaction import redacted, without_credentials, without_secrets

CANARY = "SECRET0123456789"


def _sample(schema: dict[str, Any], name: str = "") -> Any:
    """Build a value of this schema, with the canary in each field that can hold an inline secret."""
    if schema.get("type") == "array":
        return [_sample(schema["items"], name)]
    fields = schema.get("properties") or {}
    if not fields:
        return CANARY if name == "value" else "plain"
    return {key: _sample(item, key) for key, item in fields.items() if key != "value" or "valueFrom" in fields}


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.kind)
def test_inline_secrets_of_every_kind_are_hidden(kind: Any) -> None:
    spec = _sample(kind.crd()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"])
    output = json.dumps(without_secrets({"kind": kind.kind, "spec": spec}))
    assert CANARY not in output
    assert "plain" in output


@pytest.mark.parametrize("text", [
    f'"token":"{CANARY}"', f'{{"token": "{CANARY}"}}', f'told "password": {{"value": "{CANARY}"}}', f'{{"password": {{"value": "{CANARY}"}}}}',
    f"X-API-Key: {CANARY}", f'"args":["--password","{CANARY}"]', f'{{"args": ["--password", "{CANARY}"]}}', f"--key={CANARY}",
    f"run --password {CANARY} now", f"Authorization: Bearer {CANARY}", f"postgres://u:p@{CANARY}@host/x", f"memcache_secret_key = {CANARY}",
    f"password='{CANARY} and more'", f"OIDCClientSecret {CANARY}", f"-----BEGIN RSA PRIVATE KEY-----\n{CANARY}\n-----END RSA PRIVATE KEY-----",
    f'{{"pem": "-----BEGIN PRIVATE KEY-----\\n{CANARY}\\n-----END PRIVATE KEY-----"}}', f"redis://:{CANARY}@host", f"Cookie: session={CANARY}", f"GET /cb?code={CANARY}&state={CANARY}", f"password=a,{CANARY}", f"pwd={CANARY}",
    f"Authorization: Digest {CANARY}", f"fernet_key: {CANARY}", f"eyJhbGciOiJub25lIn0.{CANARY}.x", f'{{"passwords": ["{CANARY}"]}}', f'{{"token": 1{"0" * 6}}} {CANARY * 40}',
])  # fmt: skip
def test_secret_in_a_log_is_hidden(text: str) -> None:
    assert CANARY not in redacted(f"before\n{text}\nafter")


@pytest.mark.parametrize("text", [
    "http://host:5000/v3/users/ada@example.org", "Secret corp-ldap-bind does not exist", "spec.oidc.clientSecretRef: Required value",
    "Basic authentication failed", "moorage-operator-7f9c8d.pocket-id-namespace.svc-cluster-local-x answered", "clientSecretRef.name: foo", "token expired for user ada", "secretName: tls-cert", "key=openstack/keystone took 3 ms", '{"secretName": "tls-cert"}',
])  # fmt: skip
def test_harmless_text_is_unchanged(text: str) -> None:
    assert redacted(text) == text


def test_value_after_a_secret_flag_is_hidden() -> None:
    container = {"args": ["serve", "--api-key", CANARY, "--port", "80"], "env": [{"name": "PORT", "value": "80"}]}
    reference = {"secretKeyRef": {"name": "keys", "key": "password"}}
    assert without_secrets([container, reference]) == [
        {"args": ["serve", "--api-key", "***", "--port", "80"], "env": [{"name": "PORT", "value": "***"}]},
        reference,
    ]


def test_policy_rules_and_switches_stay_readable() -> None:
    options = {"identity:validate_token": "role:admin", "send_service_user_token": "true"}
    assert without_secrets(options) == options


@given(st.text())
def test_any_text_is_redacted_without_adding_lines(text: str) -> None:
    assert redacted(text).count("\n") <= text.count("\n")


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        "a",
        "-",
        "password",
        "OIDC",
        "a.",
        "A ",
        '"',
        'password=" ',
        "[",
        "{",
        "-----BEGIN ",
        "a://",
        "secret ",
        "gAAAA",
        "password=' ",
    ],
)
def test_redaction_time_is_linear_in_line_length(text: str) -> None:
    small, large = (_seconds(text * (size // len(text))) for size in (20_000, 80_000))
    assert large < 12 * small + 0.2


def _seconds(text: str) -> float:
    begun = time.process_time()
    redacted(text)
    without_credentials(text)
    return time.process_time() - begun
