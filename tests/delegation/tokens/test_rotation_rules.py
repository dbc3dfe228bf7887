"""Whether an emergency rotation withdraws the old keys. tests/delegation/api/test_validation.py checks the tokens."""

import pytest

from moorage.delegation.tokens.rotation import RotateBody


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, True),
        ({"withdraw_previous": False}, False),
        ({"revoke_jtis": ("stolen",)}, False),
        ({"revoke_jtis": ("stolen",), "withdraw_previous": True}, True),
    ],
)
def test_old_keys_are_withdrawn_unless_the_request_names_tokens_or_declines(fields, expected):
    assert RotateBody(emergency=True, **fields).withdraws is expected
