"""Logs contain no secrets, and tracebacks contain no local variables."""

import json

import pytest
import structlog
from tests.secret_table import CANARY, SECRETS

from moorage.runtime import logs


@pytest.mark.parametrize("machine", [True, False])
def test_secret_fields_and_authorization_headers_are_redacted(
    capsys: pytest.CaptureFixture[str], machine: bool
) -> None:
    logs.configure(json=machine)
    log = structlog.get_logger()
    log.info("m", password="hunter2-hunter2", text="Authorization: Bearer abcdefgh.12345678", bind_password="x1y2z3")
    try:
        local = "hunter2-hunter2"
        raise ZeroDivisionError(f"about {len(local)}")
    except ZeroDivisionError:
        log.exception("bug")
    output = capsys.readouterr().err
    assert "hunter2" not in output.replace('"hunter2-hunter2"\n', "")
    assert "abcdefgh" not in output
    assert "x1y2z3" not in output
    assert "ZeroDivisionError" in output
    if machine:
        assert json.loads(output.splitlines()[0])["password"] == "***"


@pytest.mark.parametrize("name", SECRETS)
def test_secret_is_hidden_as_a_field_and_in_a_message(name: str) -> None:
    event = {name: SECRETS[name], "error": f"cannot use {name} = {SECRETS[name]}"}
    assert CANARY not in str(logs.redact(None, "info", event))


@pytest.mark.parametrize(
    "text", ["cannot read the Secret: not found", "lost the connection: timed out", "write rabbit://USER:PASSWORD@HOST"]
)
def test_message_keeps_its_cause(text: str) -> None:
    assert logs.redact(None, "info", {"error": text}) == {"error": text}
