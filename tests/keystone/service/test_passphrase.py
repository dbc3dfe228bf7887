"""A session passphrase that Apache would run as a command never reaches its configuration."""

from moorage.keystone.service.render import ground

from . import given


def test_a_passphrase_starting_with_exec_is_refused():
    secret = {"name": "keystone-oidc-crypto-passphrase", "data": {"passphrase": "exec:/bin/echo hidden"}}
    fault = ground(given.inputs({"keystone": {}, "secrets": [secret]})).passphrase
    assert fault.reason == "PassphraseUnavailable"
    assert "exec:" in fault.message
    assert "hidden" not in fault.message
