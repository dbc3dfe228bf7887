"""Records of earlier releases. tests/compatibility serves the stores that those releases wrote."""

import pytest
from tests.delegation.tokens.world import client

from moorage.delegation.migrations import read_client


@pytest.mark.parametrize(
    ("stored", "members", "is_unlimited"),
    [
        (client(), {}, True),
        (client(), {"unlimited_roles": False}, False),
        (client(), {"unlimited_roles": True}, True),
        (client(max_role_ids=("member",)), {}, False),
        (client(), {"delegation": None}, False),
    ],
)
def test_only_a_client_that_had_every_role_keeps_them(stored, members, is_unlimited):
    record = stored.model_dump(mode="json", exclude={"unlimited_roles"}) | members

    assert read_client(record).unlimited_roles is is_unlimited
