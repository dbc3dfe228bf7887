"""A simulated login uses only the claims that the sidecar forwards."""

from typing import Any

import pytest
from tests.keystone.mapping.declared import ISSUER, backend

from moorage.keystone.backend_settings.mappings.simulation import try_backend, try_rules
from moorage.keystone.mapping.engine import login, process
from moorage.keystone.mapping.rules import keystone_rules
from moorage.keystone.types.backend import KIND

ISS = {"type": "HTTP_OIDC_ISS", "anyOneOf": [ISSUER]}
NAME = {"type": "HTTP_OIDC_PREFERRED_USERNAME"}


def spec_of(mappings: Any) -> Any:
    return KIND.parse(backend(mappings)).spec


def saml(mappings: Any, *forwarded: str) -> Any:
    """A SAML backend's declaration."""
    obj = backend(mappings)
    del obj["spec"]["oidc"]
    block = {"idpEntityID": "urn:idp", "idpMetadata": {"url": "https://idp/x"}, "forwardAttributes": list(forwarded)}
    obj["spec"] |= {"type": "SAML", "saml": block}
    KIND.structural.default(obj)
    return KIND.parse(obj).spec


@pytest.mark.case("B31")
def test_out_of_range_placeholder_is_explained() -> None:
    """{1} is out of range: the entry with anyOneOf gives no value."""
    rule = {"remote": [ISS, NAME], "local": [{"user": {"name": "{1}"}}]}
    found = try_backend(spec_of([rule]), {"preferred_username": "alice"}).mapped
    assert found.failure
    assert (found.failure.kind, found.failure.code) == ("OutOfRange", 500)
    for words in ("rule 0", "local[0].user.name", "{1}", "1 value, {0}", "remote[0] (HTTP_OIDC_ISS)"):
        assert words in found.failure.message
    rule["local"] = [{"user": {"name": "{0}"}}]
    assert try_backend(spec_of([rule]), {"preferred_username": "alice"}).mapped.user["name"] == "alice"


@pytest.mark.case("B31")
def test_each_remote_entry_reports_its_result() -> None:
    groups = {"type": "HTTP_OIDC_GROUPS", "whitelist": ["dev"]}
    rules = [{"remote": [NAME, groups, {"type": "HTTP_OIDC_DEPT"}], "local": [{"user": {"name": "{0}"}}]}]
    found = try_backend(spec_of(rules), {"preferred_username": "alice", "groups": ["dev", "ops"]}).mapped
    assert [(entry.matched, entry.why) for entry in found.rules[0].remote] == [
        (True, "gives {0}"),
        (True, "gives {1}; the whitelist removes 1 of 2 values"),
        (False, "the claim is absent"),
    ]
    assert found.failure
    assert (found.failure.kind, found.failure.code) == ("Unmatched", 401)


@pytest.mark.case("B33")
def test_only_groups_splits_a_multivalued_claim() -> None:
    """`group.name` gets the text of a Python list instead."""
    local = {"user": {"name": "{0}"}, "group": {"name": "{1}", "domain": {"name": "corp"}}}
    rule = {"remote": [NAME, {"type": "HTTP_OIDC_GROUPS"}], "local": [local]}
    claims = {"preferred_username": "alice", "groups": ["a", "b", ""]}
    assert [group["name"] for group in try_backend(spec_of([rule]), claims).mapped.group_names] == ["['a', 'b', '']"]
    rule["local"] = [{"user": {"name": "{0}"}, "groups": "{1}", "domain": {"name": "corp"}}]
    assert [group["name"] for group in try_backend(spec_of([rule]), claims).mapped.group_names] == ["a", "b", ""]


@pytest.mark.case("B34")
def test_rules_are_sent_in_order_without_empty_members() -> None:
    remote = [{**NAME, "anyOneOf": [], "regex": False}, {"type": "HTTP_OIDC_GROUPS", "whitelist": ["2024", "España"]}]
    local = [{"group": {"name": "2024", "domain": {"name": "Ünï"}}}, {"projects": [{"name": "{0}"}]}]
    assert keystone_rules(spec_of([{"remote": remote, "local": local}]).mappings) == [
        {
            "local": [
                {"group": {"name": "2024", "domain": {"name": "Ünï"}}},
                {"projects": [{"name": "{0}", "roles": []}]},
            ],
            "remote": [NAME, {"type": "HTTP_OIDC_GROUPS", "whitelist": ["2024", "España"]}],
        }
    ]


@pytest.mark.case("B36")
def test_a_local_user_with_a_domain_is_sent_unchanged() -> None:
    user = {"name": "{0}", "domain": {"name": "corp"}, "type": "local"}
    assert keystone_rules(spec_of([{"remote": [NAME], "local": [{"user": user}]}]).mappings)[0]["local"] == [
        {"user": user}
    ]


@pytest.mark.case("B13")
def test_issuer_with_an_extra_slash_is_refused() -> None:
    spec = spec_of([{"remote": [NAME], "local": [{"user": {"name": "{0}"}}]}])
    failure = try_backend(spec, {"iss": f"{ISSUER}/", "preferred_username": "a"}).mapped.failure
    assert failure
    assert (failure.kind, failure.code) == ("OtherProvider", 403)


@pytest.mark.case("B38")
def test_only_forwarded_attributes_arrive() -> None:
    """A forwarded attribute that the assertion lacks arrives as an empty value."""
    rule = {
        "remote": [{"type": "HTTP_MELLON_NAME_ID"}, {"type": "HTTP_MELLON_MAIL"}],
        "local": [{"user": {"name": "{1}"}}],
    }
    spec = saml([rule], "mail")
    found = try_backend(spec, {"NAME_ID": "x", "mail": "a@b", "dept": "y"})
    assert (found.mapped.user["name"], found.claims["HTTP_MELLON_IDP"]) == ("a@b", "urn:idp")
    assert any("HTTP_MELLON_DEPT does not arrive" in note for note in found.notes)
    lacking = try_backend(spec, {"NAME_ID": "x"})
    assert lacking.mapped.failure
    assert lacking.mapped.failure.kind == "NoUser"
    assert any("HTTP_MELLON_MAIL was not given" in note for note in lacking.notes)


@pytest.mark.parametrize(
    ("user", "kind"),
    [
        ({}, "NoUser"),
        ({"name": "", "id": ""}, "NoUser"),
        ({"name": "x", "domain": {}}, "Unusable"),
        ({"name": "x", "type": "local"}, "Invalid"),
        ({"id": "x"}, None),
    ],
)
def test_unusable_user_passes_the_rules_but_fails_the_login(user: Any, kind: str | None) -> None:
    rules = [{"remote": [{"type": "A"}], "local": [{"user": user}, {"group": {"id": "g"}}]}]
    assert process(rules, {"A": "x"}).failure is None
    failure = login(rules, {"A": "x"}).failure
    assert (failure and failure.kind) == kind


def test_remote_user_is_the_fallback_user() -> None:
    rules = [{"remote": [{"type": "A"}], "local": [{"group": {"id": "g"}}]}]
    assert try_rules(rules, {"HTTP_X": "", "A": "x"}).mapped.failure
    assert login(rules, {"A": "x", "REMOTE_USER": "alice"}).failure is None
