"""Rendering the credentials Secret, and reading the stored value back after renames."""

import base64
import copy
from dataclasses import replace
from typing import Any

import pytest

from moorage.core.meta import JsonObject, Key
from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.credentials.render import (
    LABELS,
    ROTATED_AT,
    SCHEDULED_AT,
    VALUE_KEY,
    History,
    Refused,
    RenderInputs,
    differs,
    recorded,
    removable,
    render,
    stored,
)
from moorage.pocketid.types.oidcclient import KIND, PocketIDOIDCClient

VALUE = SecretText("abcd-the-stored-value")
ORDERS, PAYMENTS = Key("n", "orders"), Key("n", "payments")
FACTS = RenderInputs(
    "id-1",
    "https://id.example/",
    VALUE,
    History("2026-03-01T00:00:00Z"),
    {ORDERS: "https://orders.example", PAYMENTS: "urn:payments"},
)


def client(spec: JsonObject | None = None, status: JsonObject | None = None) -> PocketIDOIDCClient:
    meta = {"name": "app", "namespace": "n", "uid": "u1"}
    return KIND.parse({"metadata": meta, "spec": spec or {}, "status": status or {}})


def rendered(spec: JsonObject | None = None, live: JsonObject | None = None, **facts: Any) -> JsonObject:
    found = render(client(spec), replace(FACTS, **facts), live)
    assert not isinstance(found, Refused)
    return found


def texts(secret: JsonObject) -> dict[str, str]:
    return {key: base64.b64decode(value).decode() for key, value in secret["data"].items()}


def access(name: str, *permissions: str, **more: Any) -> JsonObject:
    return {"apiRef": {"name": name}, "clientPermissions": list(permissions), **more}


def test_secret_has_credentials_and_endpoints_under_default_keys() -> None:
    assert texts(rendered({"callbackUrls": ["https://a/cb?x=1&y=<2>", "app:/cb"]})) == {
        "client_id": "id-1",
        "client_secret": "abcd-the-stored-value",
        "issuer_url": "https://id.example",
        "callback_urls": '["https://a/cb?x=1&y=<2>","app:/cb"]',
        "discovery_url": "https://id.example/.well-known/openid-configuration",
        "authorization_url": "https://id.example/authorize",
        "token_url": "https://id.example/api/oidc/token",
        "userinfo_url": "https://id.example/api/oidc/userinfo",
        "jwks_url": "https://id.example/.well-known/jwks.json",
        "end_session_url": "https://id.example/api/oidc/end-session",
    }


def test_the_secret_is_opaque_and_controlled_by_the_client() -> None:
    secret = rendered()
    (owner,) = secret["metadata"]["ownerReferences"]
    assert (secret["type"], secret["metadata"]["name"], owner["uid"], owner["controller"]) == (
        "Opaque",
        "app-oidc-credentials",
        "u1",
        True,
    )


def test_every_key_can_be_renamed() -> None:
    names = texts(rendered())
    for field in ("clientID", "clientSecret", "issuerUrl", "tokenUrl", "jwksUrl"):
        renamed = texts(rendered({"secret": {"keys": {field: "MY_NAME"}}}))
        assert len(renamed) == len(names)
        assert renamed["MY_NAME"] in names.values()


@pytest.mark.parametrize(
    "spec",
    [
        {"secret": {"keys": {"clientID": "client_secret"}}},
        {"callbackUrls": [], "logoutCallbackUrls": [], "secret": {"keys": {"logoutCallbackUrls": "callback_urls"}}},
        {"apiAccess": [access("orders", "read")], "secret": {"keys": {"jwksUrl": "resource_orders"}}},
    ],
)
def test_duplicate_key_is_rejected_even_with_equal_values(spec: JsonObject) -> None:
    found = render(client(spec), FACTS, None)
    assert isinstance(found, Refused)
    assert "would hold two values" in found.message
    assert VALUE.reveal() not in found.message


def test_an_explicit_empty_list_is_shown_and_an_absent_one_is_not() -> None:
    assert texts(rendered({"callbackUrls": []}))["callback_urls"] == "[]"
    assert "logout_callback_urls" not in texts(rendered({"callbackUrls": []}))


# --- APIs


@pytest.mark.case("PIDA8")
def test_single_audience_has_plain_and_per_api_keys() -> None:
    found = texts(rendered({"apiAccess": [access("orders", "read", "write")]}))
    pair = {"resource": "https://orders.example", "scopes": "read write"}
    assert {key: found[key] for key in pair} == pair
    assert {key: found[f"{key}_orders"] for key in pair} == pair


@pytest.mark.case("PIDA8")
def test_second_audience_removes_the_plain_keys() -> None:
    found = texts(rendered({"apiAccess": [access("orders", "read"), access("payments", "pay")]}))
    assert {key for key in found if key.startswith(("resource", "scopes"))} == {
        "resource_orders", "scopes_orders", "resource_payments", "scopes_payments",
    }  # fmt: skip


@pytest.mark.case("PIDA8")
def test_scopes_need_client_permissions_and_resource_needs_a_grant() -> None:
    found = texts(rendered({"apiAccess": [access("orders", clientAccess=True), access("payments")]}))
    assert {key for key in found if key.startswith(("resource", "scopes"))} == {"resource", "resource_orders"}


def test_per_api_keys_follow_renamed_prefixes() -> None:
    keys = {"resource": "AUDIENCE", "scopes": "SCOPE"}
    found = texts(rendered({"apiAccess": [access("orders", "read")], "secret": {"keys": keys}}))
    assert {"AUDIENCE", "SCOPE", "AUDIENCE_orders", "SCOPE_orders"} <= set(found)


def test_entries_of_one_api_are_merged() -> None:
    spec = {"apiAccess": [access("orders", "read"), access("orders", "write", "read")]}
    assert texts(rendered(spec))["scopes_orders"] == "read write"


@pytest.mark.case("PIDA9")
def test_one_api_name_in_two_namespaces_is_refused() -> None:
    other = {"apiRef": {"name": "orders", "namespace": "m"}, "clientPermissions": ["read"]}
    facts = replace(FACTS, audiences={**FACTS.audiences, Key("m", "orders"): "urn:other"})
    found = render(client({"apiAccess": [access("orders", "read"), other]}), facts, None)
    assert isinstance(found, Refused)
    assert "resource_orders" in found.message


@pytest.mark.case("P3")
def test_unresolved_api_keeps_its_existing_keys() -> None:
    spec = {"apiAccess": [access("orders", "read")]}
    live = rendered(spec)
    assert texts(rendered(spec, live, audiences={})) == texts(live)
    assert "resource" not in texts(rendered(spec, audiences={}))


def test_overlong_key_is_rejected() -> None:
    spec = {"apiAccess": [access("a" * 250, "read")]}
    found = render(client(spec), replace(FACTS, audiences={Key("n", "a" * 250): "urn:a"}), None)
    assert isinstance(found, Refused)
    assert "more than 253" in found.message


# --- ownership and drift


@pytest.mark.case("PIDX11")
def test_foreign_keys_are_removed_and_edits_reverted() -> None:
    live = rendered()
    edited = copy.deepcopy(live)
    edited["data"] |= {"foreign": "eA==", "client_id": "eA=="}
    assert differs(edited, rendered(live=edited))
    assert rendered(live=edited)["data"] == live["data"]


@pytest.mark.case("P1")
def test_an_unchanged_secret_is_not_written() -> None:
    live = rendered({"secret": {"additionalLabels": {"team": "a"}}})
    live["metadata"] |= {"resourceVersion": "7", "uid": "s1", "creationTimestamp": "2026-03-01T00:00:00Z"}
    again = rendered({"secret": {"additionalLabels": {"team": "a"}}}, live)
    assert not differs(live, again)
    assert again["metadata"]["resourceVersion"] == "7"
    assert differs(None, again)


@pytest.mark.case("PIDX12", "PIDS21")
@pytest.mark.parametrize(
    "owners",
    [
        [],
        [{"apiVersion": "v1", "kind": "X", "name": "app", "uid": "u2", "controller": True}],
        [{"apiVersion": "v1", "kind": "X", "name": "app", "uid": "u1"}],
    ],
)
def test_foreign_secret_is_not_written_read_or_removed(
    owners: list[JsonObject],
) -> None:
    live = rendered()
    live["metadata"]["ownerReferences"] = owners
    found = render(client(), FACTS, live)
    assert isinstance(found, Refused)
    assert found.reason == "ForeignSecret"
    assert "spec.secret.name" in found.message
    assert stored(client(), live).value is None
    assert not removable(live, client())


@pytest.mark.case("PIDS20", "PIDS21")
def test_managed_by_label_is_required_for_removal_and_restored() -> None:
    live = rendered()
    assert removable(live, client())
    live["metadata"]["labels"] = {}
    assert not removable(live, client())
    assert rendered(live=live)["metadata"]["labels"] == {"managed-by": "pocket-id-operator"}


@pytest.mark.case("PIDS22")
def test_undeclared_labels_are_removed_and_foreign_ones_kept() -> None:
    live = rendered({"secret": {"additionalLabels": {"team": "a", "tier": "b", "managed-by": "me"}}})
    assert live["metadata"]["labels"] == {"team": "a", "tier": "b", "managed-by": "pocket-id-operator"}
    live["metadata"]["labels"]["other"] = "x"
    after = rendered({"secret": {"additionalLabels": {"tier": "c"}}}, live)["metadata"]
    assert after["labels"] == {"tier": "c", "other": "x", "managed-by": "pocket-id-operator"}
    assert after["annotations"][LABELS] == "tier"


@pytest.mark.case("PIDS22")
def test_annotations_are_the_declared_ones_plus_the_operators() -> None:
    desired = {"reflector": "yes", ROTATED_AT: "2099-01-01T00:00:00Z", SCHEDULED_AT: "2099-01-01T00:00:00Z"}
    live = rendered()
    live["metadata"]["annotations"]["stale"] = "x"
    after = rendered({"secret": {"additionalAnnotations": desired}}, live)["metadata"]["annotations"]
    assert after == {"reflector": "yes", ROTATED_AT: "2026-03-01T00:00:00Z", VALUE_KEY: "client_secret"}


@pytest.mark.case("B78")
def test_finalizers_and_owners_of_others_are_left_alone() -> None:
    live = rendered()
    other = {"apiVersion": "v1", "kind": "X", "name": "x", "uid": "u9"}
    live["metadata"] |= {"finalizers": ["x/y"], "ownerReferences": [other, *live["metadata"]["ownerReferences"]]}
    again = rendered(live=live)
    assert not differs(live, again)
    assert again["metadata"]["finalizers"] == ["x/y"]


@pytest.mark.case("PIDX17")
def test_no_value_means_no_key_and_no_key_annotation() -> None:
    secret = rendered(live=rendered(), value=None)
    assert "client_secret" not in texts(secret)
    assert VALUE_KEY not in secret["metadata"]["annotations"]
    assert recorded(client(), replace(FACTS, value=None)).client_secret_key is None


# --- reading the stored value


@pytest.mark.case("PIDX19")
def test_a_rename_of_the_key_moves_the_value() -> None:
    renamed = client({"secret": {"keys": {"clientSecret": "PASSWORD"}}})
    assert stored(renamed, rendered()).value == VALUE


@pytest.mark.case("PIDX19")
def test_swapped_keys_do_not_confuse_id_and_secret() -> None:
    swapped = client({"secret": {"keys": {"clientSecret": "client_id", "clientID": "client_secret"}}})
    assert stored(swapped, rendered()).value == VALUE


@pytest.mark.case("PIDX19")
def test_key_recorded_only_in_the_status_is_found() -> None:
    live = rendered()
    del live["metadata"]["annotations"][VALUE_KEY]
    status = {"credentials": {"secretName": "app-oidc-credentials", "clientSecretKey": "client_secret"}}
    renamed = client({"secret": {"keys": {"clientSecret": "PASSWORD"}}}, status)
    assert stored(renamed, live).value == VALUE


@pytest.mark.case("PIDX19")
def test_a_rename_of_the_secret_moves_value_and_history() -> None:
    moved = client({"secret": {"name": "new"}})
    assert stored(moved, None, rendered()) == stored(client(), rendered())
    assert stored(moved, None, rendered()).history == FACTS.history


@pytest.mark.case("PIDX19")
def test_newer_of_two_stored_values_wins() -> None:
    older, newer = rendered(value=SecretText("zzzz-older-value")), rendered(history=History("2026-03-02T00:00:00Z"))
    assert stored(client(), older, newer).value == VALUE
    assert stored(client(), newer, older).value == VALUE


@pytest.mark.case("PIDX11")
@pytest.mark.parametrize("data", [None, {}, {"client_secret": ""}])
def test_removed_key_has_no_value_but_keeps_the_history(data: JsonObject | None) -> None:
    live = rendered()
    live["data"] = data
    found = stored(client(), live)
    assert (found.value, found.history) == (None, FACTS.history)


@pytest.mark.case("PIDX11")
@pytest.mark.parametrize("text", ["%%%", "/////w=="])
def test_undecodable_value_cannot_match_a_real_secret(text: str) -> None:
    live = rendered()
    live["data"]["client_secret"] = text
    found = stored(client(), live).value
    assert found is not None
    assert not found.reveal().isascii()


@pytest.mark.case("P2")
def test_reprs_contain_no_secret() -> None:
    assert "abcd" not in repr((FACTS, stored(client(), rendered()), recorded(client(), FACTS)))
