"""The server under test: the fake, or the user's disposable Pocket-ID if `make contract` runs the tests."""

import os
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import NoReturn

import pytest
from tests.fakes.pocketid import COMPARED, Fake, serving

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import PocketIDError
from moorage.pocketid.rest.models import STATIC_KEY_OWNER
from moorage.pocketid.rest.requests import Server

ON_REAL_SERVER = bool(os.environ.get("MOORAGE_CONTRACT"))
"""Only the make target sets this, so a POCKETID_URL in the shell never redirects `make test`."""


def refuse(reason: str) -> NoReturn:
    pytest.exit(reason, returncode=pytest.ExitCode.USAGE_ERROR)


def configured_server() -> Server:
    url, key_file = os.environ.get("POCKETID_URL", ""), os.environ.get("POCKETID_API_KEY_FILE")
    try:
        key = Path(key_file).read_text() if key_file else os.environ.get("POCKETID_API_KEY", "")
    except OSError as error:
        refuse(f"POCKETID_API_KEY_FILE cannot be read: {error.strerror}")
    if not url.startswith(("http://", "https://")) or not key.strip():
        refuse("set POCKETID_URL to an http or https URL, and POCKETID_API_KEY_FILE or POCKETID_API_KEY")
    return Server(url.rstrip("/"), SecretText(key.strip()))


async def objects(server: PocketID) -> dict[tuple[str, str], Callable[[str], Awaitable[None]]]:
    """Map the kind and ID of each object to the method that deletes it."""
    kinds = (
        ("clients", await server.list_oidc_clients(), server.delete_oidc_client),
        ("groups", await server.list_user_groups(), server.delete_user_group),
        ("users", await server.list_users(), server.delete_user),
        ("APIs", await server.list_apis(), server.delete_api),
    )
    return {(kind, item.id): delete for kind, items, delete in kinds for item in items if item.id != STATIC_KEY_OWNER}


@pytest.fixture
async def http() -> AsyncIterator[Calls]:
    async with Calls() as calls:
        yield calls


@pytest.fixture(params=["configured"] if ON_REAL_SERVER else ["2.14.0", *COMPARED])
async def pocketid(request: pytest.FixtureRequest, http: Calls) -> AsyncIterator[PocketID]:
    if not ON_REAL_SERVER:
        fake = Fake(request.param)
        async with serving(fake) as url:
            yield PocketID(http, Server(url, SecretText(fake.api_key)))
        return
    server = PocketID(http, configured_server())
    try:
        before = await objects(server)
    except PocketIDError as error:
        refuse(f"cannot check that the server is empty: {error}")
    if kinds := sorted({kind for kind, _ in before}):
        refuse(f"the server has {' and '.join(kinds)}, and these tests write: use a new server with STATIC_API_KEY")
    yield server
    for (kind, id), delete in (await objects(server)).items():
        if (kind, id) not in before:
            await delete(id)
