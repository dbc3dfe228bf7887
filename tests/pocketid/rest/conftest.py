"""Fixtures for a REST client connected to the fake Pocket-ID over HTTP."""

from collections.abc import AsyncIterator

import pytest
from tests.fakes.pocketid import Fake, serving

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.requests import Server


@pytest.fixture
def fake() -> Fake:
    return Fake()


@pytest.fixture
async def http() -> AsyncIterator[Calls]:
    async with Calls() as found:
        yield found


@pytest.fixture
async def pocketid(fake: Fake, http: Calls) -> AsyncIterator[PocketID]:
    async with serving(fake) as url:
        yield PocketID(http, Server(url, SecretText(fake.api_key)))
