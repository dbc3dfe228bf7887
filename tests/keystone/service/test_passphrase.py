"""A session passphrase that Apache would run as a command never reaches its configuration."""

from pathlib import Path

from moorage.keystone.service.render import sidecar_settings

from . import given

CASES = Path(__file__).parents[2] / "cases" / "keystone-service" / "render"


def test_a_passphrase_starting_with_exec_is_refused():
    case = given.load(CASES / "oidc-attached" / "given.yaml")
    case.setdefault("secrets", []).append(
        {"name": "keystone-oidc-crypto-passphrase", "data": {"passphrase": "exec:/bin/echo hidden"}}
    )
    fault = sidecar_settings(given.inputs(case)).passphrase
    assert fault.reason == "PassphraseUnavailable"
    assert "exec:" in fault.message
    assert "hidden" not in fault.message
