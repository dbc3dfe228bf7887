"""Which failed requests to Keystone prove that logins fail."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from moorage.keystone.login.cloud import read_keystone_user
from moorage.openstack.identity.errors import Forbidden, NotConnected, Unreachable


@pytest.mark.parametrize(("error", "breaks_logins"), [(Unreachable, True), (NotConnected, False), (Forbidden, False)])
async def test_only_a_dropped_user_lookup_fails_the_step(error, breaks_logins):
    identity = SimpleNamespace(
        domain_named=AsyncMock(return_value=SimpleNamespace(id="1", enabled=True)),
        first_page=AsyncMock(side_effect=error("GET /users", "failed")),
    )

    answer = await read_keystone_user(identity, "corp", "ann", "", ())

    assert answer.breaks_logins is breaks_logins
