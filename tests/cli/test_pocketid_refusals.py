"""Error messages, suggested fixes and exit codes of `moorage pocketid`."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.cli.conftest import Run
from tests.fakes.pocketid import API_KEY, Fake, running
from tests.real.embedded import Embedded
from tests.real.ports import free_port

from moorage.core.meta import JsonObject
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.pocketid import SYSTEM

pytestmark = pytest.mark.slow

INSTANCE = SYSTEM.kinds[0].resource


@pytest.fixture(scope="module")
def fake() -> Iterator[tuple[Fake, str]]:
    """An empty server."""
    found = Fake()
    with running(found) as url:
        yield found, url


def exit_code_and_error(moorage: Run, *words: object, given: str = "") -> tuple[int, str]:
    done = moorage("pocketid", *words, given=given)
    assert done.stdout == ""
    return done.returncode, done.stderr.strip()


def test_invalid_url_or_api_key_exits_2(moorage: Run, tmp_path: Path) -> None:
    (tmp_path / "empty").write_text("\n")
    url = "https://id.example.org"
    for words, message in (
        (("--url", url), "--url: needs an API key"),
        (("--url", url, "--api-key-file", "none"), "none: no such file or directory"),
        (("--url", url, "--api-key-file", "empty"), "--api-key-file empty: is empty"),
        (("--url", "id.example.org", "--api-key-file", "-"), "--url id.example.org: is not an http or https URL"),
        (("--url", "http://[", "--api-key-file", "-"), "--url http://[: is not an http or https URL"),
        (("--url", url, "--instance", "main"), "--url: cannot be combined with --instance"),
        (("--api-key-file", "-"), "--api-key-file: belongs to --url"),
    ):
        code, line = exit_code_and_error(moorage, "export", *words)
        assert (code, line.startswith(f"error: {message}")) == (2, True), line


def test_password_in_the_url_is_not_printed(moorage: Run) -> None:
    code, line = exit_code_and_error(
        moorage, "export", "--url", "https://me:hunter22@id.example.org", "--api-key-file", "-", given="k"
    )
    assert code == 2
    assert "hunter22" not in line


def test_unreachable_server_or_rejected_key_exits_3(moorage: Run, fake: tuple[Fake, str]) -> None:
    gone = f"http://127.0.0.1:{free_port()}"
    code, line = exit_code_and_error(moorage, "export", "--url", gone, "--api-key-file", "-", given=API_KEY)
    assert (code, line.startswith(f"error: Pocket-ID at {gone}: ")) == (3, True), line
    assert line.endswith("Check the address, and that the server runs")
    code, line = exit_code_and_error(
        moorage, "export", "--url", fake[1], "--api-key-file", "-", given="another-key-0123456789"
    )
    assert (code, line.endswith("Check that the API key belongs to this server and is still valid")) == (3, True), line
    assert "another-key" not in line


def test_rate_limited_request_is_retried(moorage: Run, fake: tuple[Fake, str]) -> None:
    server, url = fake
    struck = server.faults.add("rate_limit", method="GET", path="users", times=2)
    done = moorage("pocketid", "export", "--url", url, "--api-key-file", "-", given=API_KEY)
    server.faults.clear()
    assert (done.returncode, struck.fired) == (0, 2), done.stderr
    assert done.stderr.splitlines()[0] == "exported: 0 clients, 0 groups, 0 apis, 0 users"


def instance(name: str, url: str, **labels: str) -> JsonObject:
    """An external instance in the namespace `default`."""
    external = {"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}
    meta = {"name": name, "namespace": "default", "labels": labels}
    return {"apiVersion": INSTANCE.api_version, "kind": INSTANCE.kind, "metadata": meta, "spec": {"external": external}}


def test_missing_or_ambiguous_instance_is_explained(moorage: Run, served: Embedded, fake: tuple[Fake, str]) -> None:
    where = ("--kubeconfig", served.kubeconfig)
    code, line = exit_code_and_error(moorage, "orphans", *where)
    assert (code, line) == (3, "error: PocketIDInstance: the server does not serve this kind\nApply `moorage crds`")

    async def put(*objects: JsonObject) -> None:
        async with Client(load_kubeconfig(served.kubeconfig)) as client:
            for item in objects:
                await client.apply(INSTANCE if item["kind"] == INSTANCE.kind else resources.SECRETS, item)

    async def install() -> None:
        async with Client(load_kubeconfig(served.kubeconfig)) as client:
            for kind in SYSTEM.kinds:
                await client.apply(resources.CRDS, kind.crd())
            async with asyncio.timeout(30):
                for kind in SYSTEM.kinds:
                    while not await _serves(client, kind.resource.plural):  # noqa: ASYNC110
                        await asyncio.sleep(0.02)

    asyncio.run(install())
    code, line = exit_code_and_error(moorage, "export", *where)
    assert (code, line.startswith("error: PocketIDInstance: does not exist in any namespace")) == (2, True), line
    asyncio.run(put(instance("one", fake[1], env="prod")))
    code, line = exit_code_and_error(moorage, "export", "--instance", "two", *where)
    assert (code, line) == (
        2, "error: PocketIDInstance two: does not exist in any namespace\nThere are: default/one",
    )  # fmt: skip
    code, line = exit_code_and_error(moorage, "export", *where)
    assert (code, line.startswith("error: PocketIDInstance default/one: Secret default/key with the API key")) == (
        3,
        True,
    )
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key", "namespace": "default"}}
    asyncio.run(put({**secret, "stringData": {"token": API_KEY}}, instance("two", fake[1], env="prod")))
    code, line = exit_code_and_error(moorage, "export", *where)
    assert (code, line.endswith("default/one, default/two\nChoose with --instance and -n")) == (2, True), line
    code, line = exit_code_and_error(moorage, "export", "--instance", "one", *where)
    assert (
        code,
        line.endswith("no label selects it alone, so no manifest could name it\nGive it a unique label"),
    ) == (2, True)
    asyncio.run(put(instance("two", fake[1], env="test")))
    done = moorage("pocketid", "export", "--instance", "one", *where)
    assert done.returncode == 0, done.stderr
    assert moorage("pocketid", "orphans", *where).returncode == 0
    code, line = exit_code_and_error(moorage, "orphans", "--kind", "Keystone", *where)
    assert (code, line.startswith("error: --kind Keystone: is not a kind that Pocket-ID stores")) == (2, True), line


async def _serves(client: Client, plural: str) -> bool:
    try:
        served = await client.raw("GET", "/apis/pocketid.internal/v1alpha1")
    except Exception:  # noqa: BLE001 - not yet
        return False
    return any(item["name"] == plural for item in served["resources"])
