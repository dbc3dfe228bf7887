"""An API's signing algorithm, icons and token exchange, and the audiences that Pocket-ID 3 reserves."""

from pathlib import Path
from typing import Any

import pytest
import yaml
from tests.fakes.pocketid import LAST_2X, LATEST
from tests.fakes.pocketid.model import Api

from moorage.app.offline.lint import lint_files
from moorage.core.outcome import Done
from moorage.core.secret import SecretText
from moorage.pocketid.api.controller import CONTROLLER
from moorage.pocketid.export.drafts import api_draft
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.requests import Server
from moorage.runtime.spec import Event

from .apis import AUDIENCE, KIND, NAME, READ, only_api
from .harness import Harness, harness, ready_status, tenant_harness

OWN_CLIENT = {"clientRef": {"name": "backend"}}


async def apply(env: Harness, **spec: Any) -> str:
    """Create or edit the resource, and return its Ready status."""
    if await env.stored(KIND, NAME):
        await env.edit(KIND, NAME, **spec)
    else:
        await env.create(KIND, NAME, **{"resource": AUDIENCE} | spec)
    await env.settle(NAME)
    return ready_status(await env.stored(KIND, NAME))


async def add_client(env: Harness, name: str = "backend") -> None:
    """Add a client to Pocket-ID, with a resource that owns it."""
    env.fake.place_admin_client(name, "a-secret-of-the-backend")
    env.fake.store.grants.clear()
    await env.create("OIDCClient", name)
    await env.set_status("OIDCClient", name, clientID=name)


async def test_omitted_settings_stay(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LATEST) as env:
        await apply(env, accessTokenSigningAlg="ES256", permissions=[READ | {"icon": "eye"}])
        await env.assert_resync_only_reads(NAME)
        await add_client(env)
        api = only_api(env)
        api.client = "backend"

        await apply(env, accessTokenSigningAlg=None, name="Renamed", permissions=[READ | {"name": "See"}])

        assert (api.name, api.signing_alg, api.client) == ("Renamed", "ES256", "backend")
        assert [(item.name, item.icon) for item in api.permissions] == [("See", "eye")]

        assert await apply(env, accessTokenSigningAlg="", permissions=[READ | {"icon": ""}]) == "True/Reconciled"
        assert (api.signing_alg, api.permissions[0].icon) == ("", "")


@pytest.mark.parametrize(
    ("version", "spec"),
    [
        (LAST_2X, {"accessTokenSigningAlg": "ES256"}),
        (LAST_2X, {"permissions": [READ | {"icon": "eye"}]}),
        ("3.5.0", {"tokenExchange": {"clientID": "backend"}}),
    ],
)
async def test_older_server_is_reported_and_gets_the_rest(tmp_path: Path, version: str, spec: Any) -> None:
    async with harness(tmp_path, CONTROLLER, version) as env:
        assert await apply(env, **{"permissions": [READ]} | spec) == "False/UnsupportedVersion"
        assert [item.key for item in only_api(env).permissions] == ["read"]
        await env.assert_resync_only_reads(NAME)


@pytest.mark.parametrize("exchange", [OWN_CLIENT, {"clientName": "backend"}, {"clientID": "backend"}], ids=str)
async def test_exchange_client_ends_with_its_field(tmp_path: Path, exchange: Any) -> None:
    async with harness(tmp_path, CONTROLLER, LATEST) as env:
        await add_client(env)

        assert await apply(env, tokenExchange=exchange) == "True/Reconciled"
        assert only_api(env).client == "backend"
        await env.assert_resync_only_reads(NAME)

        await apply(env, tokenExchange=None)
        assert not only_api(env).client


async def test_mistyped_exchange_client_keeps_the_previous_one_and_delays_no_removal(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LATEST) as env:
        await add_client(env)
        await apply(env, tokenExchange=OWN_CLIENT, permissions=[READ])

        status = await apply(env, tokenExchange={"clientRef": {"name": "bakcend"}}, permissions=None)

        assert (status, only_api(env).client, only_api(env).permissions) == ("False/ClientNotFound", "backend", [])


async def test_tenant_names_only_its_own_exchange_client(tmp_path: Path) -> None:
    async with tenant_harness(tmp_path, CONTROLLER, LATEST) as env:
        assert await apply(env, tokenExchange=OWN_CLIENT) == "False/ClientNotFound"
        await add_client(env)
        assert await apply(env) == "True/Reconciled"
        await add_client(env, "foreign")

        for exchange in (
            {"clientRef": {"name": "foreign", "namespace": "other"}},
            {"clientRef": None, "clientID": "foreign"},
        ):
            assert await apply(env, tokenExchange=exchange) == "False/NotPermitted"
            assert only_api(env).client == "backend"


@pytest.mark.parametrize("before", [None, "backend"])
async def test_release_removes_only_an_added_exchange_client(tmp_path: Path, before: str | None) -> None:
    async with harness(tmp_path, CONTROLLER, LATEST) as env:
        await add_client(env)
        api = Api(NAME, AUDIENCE, 0, client=before)
        env.fake.store.apis[api.id] = api
        await apply(env, tokenExchange=OWN_CLIENT)

        await env.delete(KIND, NAME)
        await env.settle(NAME)

        assert only_api(env).client == before


async def test_export_declares_the_newer_settings(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LATEST) as env, env.context() as ctx:
        await add_client(env)
        spec = {"accessTokenSigningAlg": "ES256", "tokenExchange": {"clientID": "backend"}}
        await apply(env, permissions=[READ | {"icon": "eye"}], **spec)

        (api,) = await PocketID(ctx.http.calls, Server(env.url, SecretText(env.fake.api_key))).list_apis()

        exported = api_draft(api, NAME).spec
        assert exported.items() >= spec.items()
        assert exported["permissions"] == [READ | {"icon": "eye"}]


@pytest.mark.parametrize("path", ["/api", "/API/admin/mcp/"])
async def test_reserved_api_is_not_created_on_version_2(tmp_path: Path, path: str) -> None:
    async with tenant_harness(tmp_path, CONTROLLER, LAST_2X) as env:
        assert await apply(env, resource=env.url + path) == "False/ReservedResource"
        assert not env.fake.store.apis


async def test_reserved_api_of_release_0_9_is_reported_and_deleted(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LAST_2X) as env:
        api = Api(NAME, f"{env.url}/api", 0)
        env.fake.store.apis[api.id] = api
        await apply(env, resource=api.resource, deletionPolicy="Delete")
        await env.set_status(KIND, NAME, adoptedWith=None, explicitDeletionPolicy=None)
        events: list[Event] = []

        assert isinstance(await env.settle(NAME, events), Done)
        assert {(event.type, event.reason) for event in events} == {("Warning", "ReservedResource")}

        await env.delete(KIND, NAME)
        await env.settle(NAME)
        assert not env.fake.store.apis


@pytest.mark.parametrize(
    ("path", "is_stored", "severities"),
    [("/api", False, ["error"]), ("/api", True, ["warning"]), ("/api/v2", False, [])],
)
def test_lint_refuses_a_new_reserved_api(tmp_path: Path, path: str, is_stored: bool, severities: list[str]) -> None:
    url = "https://id.example.org"
    specs = {"API": {"resource": url + path}, "Instance": {"appUrl": url, "encryptionKey": {"generate": True}}}
    manifests = [
        {"apiVersion": "pocketid.internal/v1alpha1", "kind": f"PocketID{kind}", "metadata": {"name": "main"}, "spec": spec}
        for kind, spec in specs.items()
    ]  # fmt: skip
    (tmp_path / "given.yaml").write_text(yaml.safe_dump_all(manifests))

    findings = lint_files([str(tmp_path)], [str(tmp_path)] if is_stored else []).findings

    assert [item.severity for item in findings if item.path == "spec.resource"] == severities
