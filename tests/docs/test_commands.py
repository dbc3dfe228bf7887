"""Run the commands of the README, guides and examples in page order, against a live machine and an LDAP server.

Paths and the LDAP address are substituted. test_federated_commands.py and test_pocketid_commands.py cover the
federation and Pocket-ID pages. RUN_ELSEWHERE lists the commands that cannot run here, and where they are run.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest
import yaml
from tests.docs.commands import (
    CINDER,
    DEPLOYED,
    FEDERATED,
    KUBERNETES,
    ONE_MACHINE,
    PAGES,
    POCKETID,
    POCKETID_KEYSTONE,
    ROOT,
    commands,
)
from tests.docs.reader import RUN_ELSEWHERE, Reader, copy
from tests.e2e import example
from tests.e2e.cloud import BACKEND, cloud
from tests.e2e.one_machine.machine import Machine, machine
from tests.real.glance import environment

from moorage.core.meta import JsonObject

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ATTACH = "docs/guides/ldap.md"
FIRST_GUIDES = ("docs/guides/keystone.md", ATTACH)
"""A new user's pages. They start on an empty machine, and each continues from the one before."""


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


def _edit_starter(reader: Reader, folder: str) -> None:
    """Fill in the file that `moorage init` wrote with the example's values."""
    [file] = (reader.checkout / folder).iterdir()
    written = {(item["kind"], item["metadata"]["name"]) for item in yaml.safe_load_all(file.read_text())}
    edited = [item for item in _documents(reader.up) if (item["kind"], item["metadata"]["name"]) in written]
    assert len(edited) == len(written)
    file.write_text(yaml.safe_dump_all(edited))


async def test_first_guides_deploy_attach_and_detach(reader: Reader) -> None:
    outputs = {}
    for command in (command for page in FIRST_GUIDES for command in commands(page)):
        outputs[command] = await reader.run(command)
        if "moorage init" in command:
            _edit_starter(reader, command.split()[-1])

    [users] = [text for command, text in outputs.items() if "user list --domain" in command]
    assert users in (ROOT / ATTACH).read_text()
    async with cloud(reader.up.kubeconfig) as api:
        await api.gone(BACKEND, example.BACKEND)
        assert await api.domain("planetexpress") is None


@pytest.mark.parametrize(
    "page",
    sorted(
        {*PAGES}
        - {*FEDERATED, *POCKETID, *POCKETID_KEYSTONE, *DEPLOYED, *CINDER, *FIRST_GUIDES, KUBERNETES, ONE_MACHINE}
    ),
)
async def test_page_commands_succeed(page: str, reader: Reader) -> None:
    written = [command for command in commands(page) if command not in RUN_ELSEWHERE]
    if written:
        await _ensure_attached(reader)
    for command in written:
        await reader.run(command)


def test_skipped_commands_are_still_documented() -> None:
    written = {command for page in PAGES for command in commands(page)}
    assert set(RUN_ELSEWHERE) <= written
