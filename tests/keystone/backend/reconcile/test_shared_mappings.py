"""A mapping that a foreign protocol uses is never overwritten or deleted, even under adoption."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.keystone.backend.federated_steps import attached, condition_message, roll_out, write_paths
from tests.keystone.backend.harness import BACKENDS, ISSUER, KEY, RULES, Harness, conditions, harness
from tests.keystone.backend.waiting import settle

from moorage.keystone.types.backend import ADOPT
from moorage.runtime.spec import Event

THEIRS: list[dict[str, Any]] = [{"remote": [{"type": "HTTP_OIDC_SUB"}], "local": [{"user": {"name": "{0}"}}]}]


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as opened:
        yield opened


def provider(env: Harness, id: str, domain: str, remote_id: str) -> None:
    manifest = {"id": id, "domain_id": domain, "enabled": True, "remote_ids": [remote_id], "description": ""}
    env.stub.federated.providers[id] = manifest


def protocol(env: Harness, idp: str, id: str, mapping: str = "acme-mapping") -> None:
    env.stub.federated.protocols[idp, id] = {"id": id, "mapping_id": mapping, "remote_id_attribute": None}


async def adopt(env: Harness) -> None:
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": {ADOPT: "true"}}})


async def test_teardown_keeps_a_foreign_provider_that_took_the_recorded_name(env: Harness) -> None:
    await attached(env)
    provider(env, "acme", "default", "https://theirs.example.org")
    theirs = dict(env.stub.federated.providers["acme"])

    await env.client.delete(BACKENDS, KEY)
    await env.detach_all()
    await settle(env)

    assert await env.stored() is None
    assert env.stub.federated.providers == {"acme": theirs}


@pytest.mark.case("S5", "K3")
@pytest.mark.parametrize("user", [("theirs", "saml2"), ("acme", "saml2")])
async def test_adoption_refuses_a_mapping_that_a_foreign_protocol_uses(env: Harness, user: tuple[str, str]) -> None:
    domain = env.stub.add("corp")["id"]
    provider(env, "acme", domain, ISSUER)
    provider(env, "theirs", "default", "https://theirs.example.org")
    env.stub.federated.mappings["acme-mapping"] = {"id": "acme-mapping", "rules": THEIRS}
    protocol(env, *user)
    await env.oidc(domain={"name": "corp", "mode": "Adopt"})
    await adopt(env)
    await settle(env)
    stored = await env.stored()
    assert conditions(stored)["FederationObjectsReady"] == "False/ForeignFederationObject"
    assert (
        f"mapping acme-mapping has other rules, and protocol {user[1]} of identity provider {user[0]} uses it"
        in condition_message(stored, "FederationObjectsReady")
    )
    assert env.stub.writes() == []
    env.stub.federated.mappings["own"] = {"id": "own", "rules": THEIRS}
    protocol(env, *user, "own")
    await settle(env)
    await roll_out(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert env.stub.federated.mappings["own"]["rules"] == THEIRS
    assert env.stub.federated.protocols[user]["mapping_id"] == "own"


@pytest.mark.case("S5", "K3")
async def test_shared_mapping_is_adopted_unchanged_and_retained_on_deletion(env: Harness) -> None:
    domain = env.stub.add("corp")["id"]
    provider(env, "acme", domain, ISSUER)
    provider(env, "theirs", "default", "https://theirs.example.org")
    env.stub.federated.mappings["acme-mapping"] = {"id": "acme-mapping", "rules": RULES_SENT}
    protocol(env, "theirs", "mapped")
    await env.oidc(domain={"name": "corp", "mode": "Adopt"}, onDelete="Delete")
    await adopt(env)
    await settle(env)
    await roll_out(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert "PATCH mappings/acme-mapping" not in write_paths(env, "PATCH")
    await env.client.delete(BACKENDS, KEY)
    events: list[Event] = []
    await settle(env, events)
    await env.detach_all()
    await settle(env, events)
    assert await env.stored() is None
    assert write_paths(env, "DELETE") == [
        "DELETE identity_providers/acme/protocols/openid",
        "DELETE identity_providers/acme",
    ]
    assert env.stub.federated.mappings["acme-mapping"]["rules"] == RULES_SENT
    (reported,) = (event for event in events if event.reason == "MappingRetained")
    assert (reported.type, reported.message) == (
        "Warning", "mapping acme-mapping stays in Keystone: protocol mapped of identity provider theirs uses it",
    )  # fmt: skip


RULES_SENT: list[dict[str, Any]] = [
    {
        "remote": [{"type": "HTTP_OIDC_ISS", "any_one_of": [ISSUER]}, {"type": "HTTP_OIDC_PREFERRED_USERNAME"}],
        "local": [{"user": {"name": "{0}"}, "group": {"name": "eng", "domain": {"name": "corp"}}}],
    }
]
"""The harness's RULES in Keystone's format."""


@pytest.mark.case("S4")
async def test_mapping_used_by_a_foreign_protocol_survives_a_rename(env: Harness) -> None:
    """The mapping is reported once and dropped from the record. Earlier edits still apply."""
    await attached(env)
    provider(env, "theirs", "default", "https://theirs.example.org")
    protocol(env, "theirs", "mapped")
    await env.edit(mappings=[{**RULES[0], "local": [{"user": {"name": "{0}", "email": "a"}}]}])
    await roll_out(env)
    assert env.stub.federated.mappings["acme-mapping"]["rules"][0]["local"][0]["user"]["email"] == "a"
    await env.edit_forced(oidc={"identityProviderName": "umbrella"})
    events: list[Event] = []
    await settle(env, events)
    await roll_out(env, events)
    assert "acme-mapping" in env.stub.federated.mappings
    assert "acme" not in env.stub.federated.providers
    assert [event.reason for event in events].count("MappingRetained") == 1
    stored = await env.stored()
    assert conditions(stored)["Ready"] == "True/AllReady"
    assert stored is not None
    assert [item["name"] for item in stored["status"]["applied"]["identityProviders"]] == ["umbrella"]
    env.stub.requests.clear()
    await settle(env, events)
    assert env.stub.writes() == []
    assert [event.reason for event in events].count("MappingRetained") == 1


async def test_steady_reconcile_does_not_list_identity_providers(env: Harness) -> None:
    await attached(env)
    await adopt(env)
    env.stub.requests.clear()
    await settle(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert not [path for _, path, _ in env.stub.requests if path.endswith("/identity_providers")]


async def test_adoption_that_changes_user_ids_is_held(env: Harness) -> None:
    provider(env, "acme", env.stub.add("corp")["id"], ISSUER)
    rules = [{"remote": [{"type": "OIDC-email"}], "local": [{"user": {"name": "{0}"}}]}]
    env.stub.federated.mappings["old"] = {"id": "old", "rules": rules}
    protocol(env, "acme", "openid", "old")
    await env.oidc(domain={"name": "corp", "mode": "Adopt"})
    await adopt(env)

    await settle(env)

    assert conditions(await env.stored())["FederationObjectsReady"] == "False/ChangeHeldBack"
    assert env.stub.writes() == []
