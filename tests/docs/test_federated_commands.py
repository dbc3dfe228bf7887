"""Run the commands of the OpenID Connect and SAML pages in order, against a live machine and tests/fakes/idp.

Between commands, the tests perform the page's manual steps: registering the service provider and signing in.
"""

import asyncio
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from tests.docs.commands import FEDERATED, commands
from tests.docs.reader import Reader, copy
from tests.e2e.cloud import BACKEND, Cloud, holds
from tests.e2e.example import QUICK
from tests.e2e.federation import manifests
from tests.e2e.federation.federated_keystone import ACME, CORP, DASHBOARD
from tests.e2e.federation.machine import SP_METADATA, FederatedMachine, client, content, federated_machine

from moorage.core.meta import JsonObject
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

OIDC, SAML = "docs/guides/oidc.md", "docs/guides/saml.md"
DETACHED_BY_PAGE = {"docs/guides/oidc-maintenance.md": ACME, SAML: CORP}
"""Pages that finish by detaching a backend, and that backend."""


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FederatedMachine]:
    """A Keystone behind a gateway, without backends."""
    with federated_machine(tmp_path_factory.mktemp("federated-reader")) as machine:
        asyncio.run(_deploy_keystone(machine))
        yield machine


async def _deploy_keystone(machine: FederatedMachine) -> None:
    async with client(machine) as on:
        await machine.serve(on, keystone=QUICK)


@pytest.fixture(scope="module")
def reader(running: FederatedMachine, tmp_path_factory: pytest.TempPathFactory) -> Reader:
    """A checkout whose examples have this run's addresses, and the variables that the pages assume."""
    folder = tmp_path_factory.mktemp("federated-checkout")
    checkout = copy(folder)
    backends = manifests.backends(running.idp)
    for name, example, issuer in (
        (ACME, manifests.OIDC, running.idp.issuer(ACME)),
        (CORP, manifests.SAML, running.idp.entity(CORP)),
    ):
        keystone = manifests.keystone_manifests(running.base, DASHBOARD)
        keystone[-1]["spec"] |= QUICK
        _rewrite_example(checkout / "examples" / example.name, [*keystone, *backends[name]])
        (claims,) = (checkout / "examples" / example.name).glob("*.claims")
        claims.write_text(claims.read_text().replace(f"https://127.0.0.11:8443/realms/{name}", issuer))
    trusted = folder / "ca.pem"
    trusted.write_bytes(running.authority.pem)
    variables = {"KEYSTONE": f"{running.base}/v3", "CURL_CA_BUNDLE": str(trusted), "SSL_CERT_FILE": str(trusted)}
    places = {
        "campus": CORP,  # The SAML guide's name for the provider. It comes first, because two addresses contain it.
        f"https://idp.example.org/realms/{ACME}": running.idp.issuer(ACME),
        f"https://idp.example.org/realms/{CORP}/protocol/saml/descriptor": running.idp.entity(CORP),
        f"https://idp.example.org/realms/{CORP}": running.idp.entity(CORP),
    }
    return Reader(running.up, checkout, variables, places, ["examples/keystone-oidc", "examples/keystone-saml"])


def _rewrite_example(folder: Path, documents: list[JsonObject]) -> None:
    """Write the documents to the example's files."""
    files = {"Keystone": "20-keystone.yaml", "KeystoneIdentityBackend": "30-backend.yaml"}
    for file in ("10-secrets.yaml", *files.values()):
        chosen = [item for item in documents if files.get(item["kind"], "10-secrets.yaml") == file]
        assert len(chosen) == len(list(yaml.safe_load_all((folder / file).read_text())))
        (folder / file).write_text(yaml.safe_dump_all(chosen))


@pytest.mark.acceptance
@pytest.mark.parametrize("page", FEDERATED)
async def test_page_commands_succeed(page: str, running: FederatedMachine, reader: Reader) -> None:
    """Users can also sign in wherever the page says so."""
    reader.environment = {**reader.environment, "TOKEN": running.idp.token(ACME, "alice", "cli")}
    async with client(running) as on:
        for command in _commands(page):
            await reader.run(command)
            await _manual_steps(command, running, on)
        if page in DETACHED_BY_PAGE:
            await on.gone(BACKEND, DETACHED_BY_PAGE[page])
            assert await on.domain(DETACHED_BY_PAGE[page]) is None


def _commands(page: str) -> list[str]:
    """The other steps of the OIDC guide build on earlier pages, so test_path.py runs them."""
    if page != OIDC:
        return commands(page)

    attach = [*commands(page, "2. Write the backend"), *commands(page, "3. Apply and wait")]
    return [command.replace("~/cloud", "sso") for command in attach]


async def _manual_steps(command: str, running: FederatedMachine, on: Cloud) -> None:
    """Perform the manual steps that follow this command."""
    assert running.federated_keystone is not None
    words = command.split()
    if words[:3] == ["moorage", "apply", "--wait"]:
        words = ["moorage", "wait", BACKEND.kind, {"sso": ACME, "saml": CORP}[words[-1]]]

    match words:
        case ["moorage", "wait", _, name, *_]:
            if name == CORP:
                await running.register(on)
            assert await running.federated_keystone.token_of(name)
        case [*_, "--step", "stage"]:
            await on.until(resources.SECRETS, SP_METADATA, lambda obj: _certificates(obj) == 2)
            await running.register(on)
            assert await running.federated_keystone.token_of(CORP)
        case [*_, "--step", "switch"]:
            await on.until(resources.SECRETS, SP_METADATA, lambda obj: _certificates(obj) == 1)
            await on.until(BACKEND, CORP, holds("Ready"))
            await running.register(on)
            assert await running.federated_keystone.token_of(CORP)


def _certificates(secret: JsonObject) -> int:
    """Count the signing certificates in the metadata."""
    return content(secret, "sp-metadata.xml").decode().count('use="signing"')


def test_example_claims_match_their_backend() -> None:
    for folder, member, field in ((manifests.OIDC, "iss", "issuer"), (manifests.SAML, "IDP", "idpEntityID")):
        (claims,) = folder.glob("*.claims")
        (backend,) = manifests.read(folder, "30-backend.yaml")
        assert json.loads(claims.read_text())[member] == backend["spec"][backend["spec"]["type"].lower()][field]
