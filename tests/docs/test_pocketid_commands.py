"""Run the commands of the Pocket-ID pages in order, against `moorage up` and a prepopulated fake Pocket-ID.

The fake's address replaces the documented one. Between commands, the tests check the page's claims: adoption writes
nothing, the stored secret gets a token, rotation creates a new secret and deletion removes the client.
"""

import asyncio
import base64
from collections.abc import Iterator

import pytest
from tests.cli import pocketid_harness
from tests.docs.commands import POCKETID, ROOT, commands
from tests.docs.reader import BareMachine, Reader, copy
from tests.fakes.pocketid import API_KEY, Fake, running
from tests.real.process import poll

from moorage.core.meta import Key
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import SECRETS
from moorage.pocketid.api import report as apis
from moorage.pocketid.oidcclient import report as clients
from moorage.pocketid.user import report as users
from moorage.pocketid.usergroup import report as groups

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ADOPT, CLIENT, ROTATE = POCKETID[:3]
WRITTEN = "https://id.example.org"
"""The server's address in the pages."""


@pytest.fixture(scope="module")
def fake() -> Fake:
    return Fake(config={"autoCreateOidcClientSecret": "false"})


@pytest.fixture(scope="module")
def reader(fake: Fake, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Reader]:
    """A machine, a populated server, and a checkout whose examples have its address and key."""
    folder = tmp_path_factory.mktemp("pocketid-reader")
    with running(fake) as url, pocketid_harness.machine(folder, {"RESYNC_INTERVAL": "2s"}) as kubeconfig:
        pocketid_harness.populate(fake, url)
        for id in ("closed", "old", "bidi"):  # clients that a manifest cannot express
            fake.store.delete_client(id)
        fake.store.providers.clear()
        checkout = copy(folder)
        for file in checkout.glob("examples/pocketid-*/*.yaml"):
            text = file.read_text().replace(WRITTEN, url)
            file.write_text(text.replace("change-me-to-an-api-key-of-your-server", API_KEY))
        (checkout / "key").write_text(API_KEY)
        yield Reader(
            BareMachine(kubeconfig.parent), checkout, places={WRITTEN: url, "<REPLACE with the API key>": API_KEY}
        )


@pytest.mark.acceptance
@pytest.mark.parametrize("page", POCKETID)
async def test_page_commands_succeed(page: str, reader: Reader, fake: Fake) -> None:
    """Afterwards, the server is in the state that the page describes."""
    if page == ROTATE:
        for command in commands("examples/pocketid-client/README.md"):
            await reader.run(command)
    before = await credentials(reader, "my-app") if page == ROTATE else {}
    fake.journal.clear()
    for command in commands(page):
        await reader.run(command)
    if page == ADOPT:
        assert [f"{entry.method} {entry.path}" for entry in fake.journal.writes()] == []
        assert fake.authenticates("wiki", pocketid_harness.WIKI_SECRET)
    if page == CLIENT:
        assert ("POST", "/api/oidc/token", 200) in [(item.method, item.path, item.status) for item in fake.journal]
        assert any("wiki.example.com/scim/v2" in repr(provider) for provider in fake.store.providers.values())
        poll(
            lambda: all(item.settings["name"] != "my-app" for item in fake.store.clients.values()),
            what="gone",
            limit=120,
        )
    if page == ROTATE:
        assert before["client_secret"] != (await changed(reader, before))["client_secret"]


async def credentials(reader: Reader, name: str) -> dict[str, str]:
    """The credentials that the application reads."""
    async with Client(load_kubeconfig(reader.up.kubeconfig)) as client:
        found = await client.get(SECRETS, Key("pocket-id", f"{name}-oidc-credentials"))
    return {key: base64.b64decode(text).decode() for key, text in found["data"].items()}


async def changed(reader: Reader, before: dict[str, str]) -> dict[str, str]:
    """Wait until the credentials differ, and return them."""
    async with asyncio.timeout(120):
        while (found := await credentials(reader, "my-app")) == before:  # noqa: ASYNC110
            await asyncio.sleep(0.1)
    return found


def test_guide_explains_every_reason() -> None:
    """Reasons for deployed instances are in their own guide."""
    index = (ROOT / "docs/reference/reasons.md").read_text().replace("`", "")
    page = index.split("\n## Pocket-ID's clients, users, groups and APIs\n")[1].split("\n## ")[0]
    reasons = {reason for report in (clients, groups, apis, users) for reason in report.REASONS["Ready"]}
    lines = {
        word
        for line in page.splitlines()
        if line.startswith("| ")
        for word in line.split("|")[1].replace(",", " ").split()
    }
    assert reasons - {"Reconciled"} <= lines


def test_reference_names_every_environment_variable() -> None:
    read = (ROOT / "src/moorage/pocketid/settings.py").read_text()
    names = {line.split('found.get("')[1].split('"')[0] for line in read.splitlines() if 'found.get("' in line}
    page = (ROOT / "docs/reference/pocketid.md").read_text()
    assert len(names) > 4
    assert [name for name in names if f"`{name}`" not in page] == []
