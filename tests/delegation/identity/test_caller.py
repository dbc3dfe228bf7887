"""Token kinds that the test Keystone is not set up to issue."""

from datetime import UTC, datetime

import pytest

from moorage.delegation.config import DelegationOptions
from moorage.delegation.errors import ApiError
from moorage.delegation.grants.rules import check_not_delegated
from moorage.delegation.identity.caller import caller_from_keystone
from moorage.delegation.identity.models import KeystoneToken
from moorage.delegation.tokens.exchange import start_chain
from moorage.delegation.tokens.signing import InvalidToken


def token(fields):
    named, now = {"id": "x", "name": "x", "domain": {"id": "d", "name": "d"}}, datetime.now(UTC)
    body = {
        "user": named,
        "project": named,
        "methods": ["openid"],
        "audit_ids": ["a"],
        "issued_at": now,
        "expires_at": now,
    }
    return KeystoneToken.model_validate(body | fields)


@pytest.mark.case("T26")
@pytest.mark.parametrize(
    "fields",
    [
        {"OS-OAUTH1": {"consumer_id": "c"}},
        {"oauth2_credential": {"x5t#S256": "t"}},
        *({"methods": methods} for methods in (["oauth1"], [], ["token"], ["application_credential"])),
    ],
)
def test_delegated_and_unidentifiable_tokens_cannot_delegate(fields):
    with pytest.raises(ApiError) as error:
        check_not_delegated(caller_from_keystone(token(fields)), DelegationOptions())
    assert error.value.code == "delegated_chain"
    with pytest.raises(InvalidToken):
        start_chain(token(fields), "heat")


def test_a_federated_login_can_delegate_but_not_on_a_domain():
    assert start_chain(token({}), "heat").methods == ["openid"]
    with pytest.raises(InvalidToken):
        start_chain(token({"is_domain": True}), "heat")
