"""An Identity client for the stub and for a real Keystone 30, so that the same tests run on both."""

from collections.abc import AsyncIterator, Iterator
from datetime import UTC, datetime

import pytest
from tests.fakes.keystone.strict import StubKeystone
from tests.real.keystone import PASSWORD, Keystone, keystone

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.openstack.identity.client import Identity, Login, Tokens


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Keystone]:
    """A real Keystone, shared by the tests of a file."""
    with keystone(tmp_path_factory.mktemp("keystone")) as running:
        yield running


@pytest.fixture(scope="module")
def shared_tokens() -> Tokens:
    """The real Keystone's token cache, shared because its logins are slow."""
    return Tokens(lambda: datetime.now(UTC))


@pytest.fixture(params=["stub", pytest.param("real", marks=pytest.mark.e2e)])
async def identity(request: pytest.FixtureRequest) -> AsyncIterator[Identity]:
    if request.param == "real":
        login = Login(request.getfixturevalue("served").url, "admin", SecretText(PASSWORD))
        async with Calls() as http:
            yield Identity(http, login, request.getfixturevalue("shared_tokens"))
        return
    async with StubKeystone() as stub, Calls() as http:
        login = Login(stub.url, "admin", SecretText("admin-password"))
        yield Identity(http, login, Tokens(lambda: datetime.now(UTC)))
