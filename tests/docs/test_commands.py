"""Run the commands of the guides and examples in page order, against a live machine and an LDAP server.

Paths and the LDAP address are substituted. test_federated_commands.py and test_pocketid_commands.py cover the
federation and Pocket-ID pages.
"""

from collections.abc import Iterator

import pytest
import yaml
from tests.docs.commands import (
    CINDER,
    DEPLOYED,
    FEDERATED,
    FIRST_PAGES,
    KUBERNETES,
    ONE_MACHINE_PATH,
    PAGES,
    POCKETID,
    POCKETID_KEYSTONE,
    SETTINGS,
    TEAMS,
    commands,
)
from tests.docs.reader import Reader, copy
from tests.e2e import example
from tests.e2e.cloud import cloud
from tests.e2e.one_machine.machine import Machine, machine
from tests.real.glance import environment

from moorage.core.meta import JsonObject

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

NEED_OTHER_SERVERS = {
    *FEDERATED,
    *POCKETID,
    *POCKETID_KEYSTONE,
    *DEPLOYED,
    *CINDER,
    *FIRST_PAGES,
    KUBERNETES,
    SETTINGS,
    TEAMS,
}


@pytest.fixture(scope="module")
def reader(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Reader]:
    """A machine, and a copy of the examples that points to its directory."""
    folder = tmp_path_factory.mktemp("reader")
    with machine(folder) as up:
        checkout = copy(folder)
        file = checkout / "examples" / "keystone-ldap" / "30-backend.yaml"
        file.write_text(file.read_text().replace("ldap://127.0.0.1:10389", up.directory.url))
        (checkout / "examples" / "keystone-ldap" / "20-keystone.yaml").write_text(
            yaml.safe_dump(example.of_kind(_documents(up), "Keystone"))
        )
        (checkout / "edge.kubeconfig").write_text(up.kubeconfig.read_text())  # registered in target-clusters.md
        found = Reader(up, checkout)
        found.exported.append(f"export PATH=$PATH:{environment() / 'bin'}")
        yield found


def _documents(up: Machine) -> list[JsonObject]:
    """The example's manifests, with one Keystone worker per pod."""
    found = example.manifests(up.directory)
    example.of_kind(found, "Keystone")["spec"] |= example.QUICK
    return found


async def _ensure_attached(reader: Reader) -> None:
    """Apply the example, in case the previous page deleted it."""
    async with cloud(reader.up.kubeconfig) as api:
        await api.apply(_documents(reader.up))
        await api.ready(example.BACKEND)


@pytest.mark.parametrize("page", sorted({*PAGES} - {*ONE_MACHINE_PATH} - NEED_OTHER_SERVERS))
async def test_page_commands_succeed(page: str, reader: Reader) -> None:
    written = commands(page)
    if written:
        await _ensure_attached(reader)
    for command in written:
        await reader.run(command)


async def test_path_commands_that_need_no_other_server(reader: Reader) -> None:
    """test_path.py follows these pages in full, but is too slow for every change."""
    inspections = ("moorage status", "moorage tree", "moorage get")
    written = [
        *(command for command in commands("docs/guides/not-ready.md") if command.startswith(inspections)),
        *commands("docs/guides/backup.md", "1. Back up"),
        *commands("docs/reference/one-machine.md", "Restore into another directory"),
    ]

    await _ensure_attached(reader)
    for command in written:
        await reader.run(command.replace(" corp ", " planetexpress "))
