"""Run the commands of the pages on deploying Pocket-ID against `moorage up`, and check that every reason is listed."""

from collections.abc import Iterator

import pytest
from tests.docs.commands import DEPLOYED, ROOT, commands
from tests.docs.reader import Reader, copy
from tests.e2e.cloud import Cloud, cloud
from tests.e2e.one_machine.machine import machine
from tests.e2e.one_machine.pocketid_image import NAME, recipe

from moorage.core.meta import Key
from moorage.pocketid.instance.report import REASONS
from moorage.pocketid.types.instance import KIND
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.user import KIND as USER

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]
NAMESPACE = "identity"


@pytest.fixture(scope="module")
def reader(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Reader]:
    """A machine with the example's image, as the page's `moorage up --image` starts it."""
    folder = tmp_path_factory.mktemp("deployed-reader")
    with machine(folder, "--image", f"{NAME}={recipe(folder / 'images', '3.6.0')}") as up:
        yield Reader(up, copy(folder))


@pytest.mark.acceptance
@pytest.mark.parametrize("page", DEPLOYED)
async def test_page_commands_succeed(page: str, reader: Reader) -> None:
    """Each page works whether or not the previous one was run."""
    written = [command for command in commands(page) if not command.startswith("moorage up ")]
    assert len(written) >= 3
    for command in written:
        await reader.run(command)
    async with cloud(reader.up.kubeconfig) as api:
        found = Cloud(api.client, NAMESPACE)
        dependent, name = (USER.resource, "ada") if page == DEPLOYED[0] else (CLIENT.resource, "wiki")
        await found.client.delete(dependent, Key(NAMESPACE, name))
        await found.gone(dependent, name)
        await found.client.delete(KIND.resource, Key(NAMESPACE, "main"))
        await found.gone(KIND.resource, "main")


def test_guide_explains_every_reason() -> None:
    page = (ROOT / "docs/reference/reasons.md").read_text().replace("`", "")
    section = page.split("\n## Pocket-ID instances\n")[1].split("\n## ")[0]
    rows = [line for line in section.splitlines() if line.startswith("| ")]
    explained = [word.strip() for row in rows for word in row.split("|")[1].split(",")]
    assert {*REASONS["Ready"]} - {"Ready"} == {word for word in explained if word in REASONS["Ready"]}
