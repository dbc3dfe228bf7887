"""Backend admission in the API server's order: defaults, schema, CEL, then the webhook."""

from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given as examples
from hypothesis import settings
from hypothesis import strategies as st
from tests.keystone.backend import folders
from tests.keystone.backend.manifests import VALID, bind_inputs, with_defaults, with_field
from tests.keystone.plan import clouds

from moorage.keystone.backend.admission import ADMISSION, default
from moorage.keystone.backend_settings.federation.admission import check_provider_name
from moorage.keystone.backend_settings.ldap.options import KNOWN, WRITABLE
from moorage.keystone.backend_settings.ldap.variant import OPTIONS, OWNED, TypedOption, denial
from moorage.keystone.backend_settings.render import Projected, project
from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.backend import KIND
from moorage.schema.fielderror import FieldError
from moorage.schema.review import Review, Verdict
from moorage.schema.structural import blocks_rules

NOW = datetime(2026, 11, 30, tzinfo=UTC)


def admit(
    obj: Any, old: Any = None, siblings: tuple[Any, ...] = (), parent: Any = None
) -> tuple[str, list[FieldError], list[str]]:
    """Return the layer that refused the object ("" if none did), its errors, and all warnings."""
    structure = KIND.structural.validate(obj, old)
    rules = Verdict() if blocks_rules(structure) else KIND.structural.validate_rules(obj, old)
    if structure.errors:
        return "schema", [*structure.errors, *rules.errors], list(structure.warnings)
    if rules.errors:
        return "rules", list(rules.errors), list(rules.warnings)
    verdict = ADMISSION.judge(Review("UPDATE" if old else "CREATE", obj, old, siblings, NOW, parent))
    return "webhook" if verdict.errors else "", list(verdict.errors), list(map(str, verdict.warnings))


@pytest.mark.parametrize("folder", folders.cases("admission"))
def test_case_gets_its_expected_verdict(folder: Path, update_cases: bool) -> None:
    case = folders.given(folder)
    old = with_defaults(case["old"]) if "old" in case else None
    siblings = tuple(with_defaults(item) for item in case.get("siblings", ()))
    layer, errors, warnings = admit(with_defaults(case["object"], old), old, siblings, case.get("parent"))
    if case["asserts"]:
        assert any(case["asserts"] in error.message for error in errors), [error.message for error in errors]
    else:
        assert errors == []
    verdict = {"refusedBy": layer, "errors": [error.message for error in errors], "warnings": warnings}
    folders.compare(folder, {"verdict.yaml": folders.text(verdict)}, update=update_cases)


def test_cases_00_to_43_exist() -> None:
    numbers = [int(folder.values[0].name[:2]) for folder in folders.cases("admission")]
    assert set(range(44)) <= set(numbers)


def test_denylist_has_the_operator_and_typed_options() -> None:
    typed = """url suffix user password tls_cacertfile use_pool pool_size user_tree_dn user_filter user_objectclass
        user_id_attribute user_name_attribute user_mail_attribute group_tree_dn group_filter group_objectclass
        group_id_attribute group_name_attribute group_member_attribute driver domain_config_dir"""
    assert set(typed.split()) == OWNED, "a new field needs Option(..., reserved=False)"
    assert {f"{who}_allow_{what}" for who in ("user", "group") for what in ("create", "update", "delete")} == WRITABLE


@pytest.mark.slow
@pytest.mark.case("B06")
@settings(deadline=None)
@examples(st.sampled_from(sorted(OWNED | WRITABLE)).flatmap(lambda name: st.tuples(st.just(name), st.text(max_size=4))))
def test_denied_option_is_refused_in_every_spelling(pair: tuple[str, str]) -> None:
    name, noise = pair
    for spelling in (name, name.upper(), name.title(), f" {name}", f"{name}\n", f"{noise}{name}", f"{name}{noise}"):
        by_suffix = {"filter": "(cn=true)", "dn": "ou=true,dc=example,dc=org"}
        obj = with_field("extraOptions", {spelling: by_suffix.get(spelling.lower().rpartition("_")[2], "true")})
        _, errors, _ = admit(obj)
        harmless = (
            spelling.lower() not in OWNED | WRITABLE and spelling.isascii() and spelling.replace("_", "a").isalnum()
        )
        assert bool(errors) != harmless, spelling


def test_unreserved_option_is_refused_only_beside_its_field(monkeypatch: pytest.MonkeyPatch) -> None:
    option = TypedOption(("users", "filter"), "spec.ldap.users.filter", "group_attribute_ignore", reserved=False)
    monkeypatch.setattr("moorage.keystone.backend_settings.ldap.variant.OPTIONS", (*OPTIONS, option))
    obj = with_field("extraOptions", {option.name: "cn"})
    assert admit(obj)[1] == []

    obj["spec"]["ldap"]["users"]["filter"] = "(cn=*)"
    assert [error.path for error in admit(obj)[1]] == [option.path]


LDAP_TEXTS = (
    "ldap.suffix", "ldap.users.treeDN", "ldap.users.filter", "ldap.users.objectClass", "ldap.users.idAttribute",
    "ldap.users.nameAttribute", "ldap.users.mailAttribute", "extraOptions.group_desc_attribute",
)  # fmt: skip
TEXT = st.text(st.characters(codec=None, exclude_categories=()), min_size=1, max_size=40)


@pytest.mark.case("A2")
@settings(deadline=None)
@examples(st.sampled_from(LDAP_TEXTS), TEXT)
def test_admitted_value_is_rendered_on_one_line(path: str, value: str) -> None:
    """Both admission and rendering refuse control characters."""
    obj = with_field(path, value)
    admitted = not admit(obj)[1]
    rendered = project(KIND.parse(obj), bind_inputs())
    if admitted:
        assert isinstance(rendered, Projected)
    if isinstance(rendered, Projected):
        plain = project(KIND.parse(with_field(path, "x")), bind_inputs())
        assert isinstance(plain, Projected)
        lines = [next(iter(item.files.values())).decode().splitlines() for item in (rendered, plain)]
        assert len(lines[0]) == len(lines[1])
    else:
        assert isinstance(rendered, Fault)
        assert rendered.reason == "UnsafeValue"


def test_defaulting_sets_derived_values_and_is_idempotent() -> None:
    oidc = default(folders.given(folders.ROOT / "admission" / "18-oidc-base")["object"])["spec"]["oidc"]
    assert oidc["identityProviderName"] == "oidc-base-backend"
    assert oidc["providerMetadataURL"] == "https://idp.example.org/realms/sso-base/.well-known/openid-configuration"
    assert (oidc["scopes"], oidc["protocolID"]) == (["openid", "email", "profile"], "openid")
    once = default(VALID)
    assert (once["spec"]["domain"]["mode"], once["spec"]["ldap"]["readOnly"]) == ("Manage", True)
    assert default(once) == once


@pytest.mark.parametrize("odd", [{}, {"spec": None}, {"spec": {"oidc": 3, "saml": []}}, {"spec": {"domain": "x"}}])
def test_defaulting_accepts_malformed_objects(odd: dict[str, Any]) -> None:
    """The mutating webhook runs before validation."""
    assert isinstance(default({"metadata": {"name": "x"}, **odd}), dict)


def test_object_of_another_crd_version_gets_an_internal_error() -> None:
    verdict = ADMISSION.judge(Review("CREATE", {"metadata": {"name": "x"}, "spec": {"type": "LDAP"}}, None, (), NOW))
    assert [error.type.value for error in verdict.errors] == ["InternalError"]


@pytest.mark.case("C14")
def test_finalizer_removal_is_admitted_despite_a_conflict() -> None:
    dying = with_defaults({**VALID, "metadata": {**VALID["metadata"], "deletionTimestamp": "2026-01-01T00:00:00Z"}})
    twin = with_defaults({**VALID, "metadata": {**VALID["metadata"], "name": "twin"}})
    assert ADMISSION.judge(Review("UPDATE", dying, with_defaults(VALID), (twin,), NOW)).ok


def test_derived_metadata_url_follows_the_issuer() -> None:
    """A derived URL follows the issuer and yields to endpoints. An explicit URL is kept."""
    derived = "https://idp.example.org/realms/{}/.well-known/openid-configuration".format

    def url(issuer: str, url: str, old_url: str, **more: Any) -> str | None:
        def held(name: str, value: str, **rest: Any) -> dict[str, Any]:
            block = {"issuer": f"https://idp.example.org/realms/{name}", "providerMetadataURL": value, **rest}
            return {"metadata": {"name": "x"}, "spec": {"oidc": block}}

        whole = ADMISSION.complete(held(issuer, url, **more), held("a", old_url))
        return whole["spec"]["oidc"].get("providerMetadataURL")

    assert url("b", derived("a"), derived("a")) == derived("b")
    assert url("a", derived("a"), derived("a")) == derived("a")
    assert url("a", derived("a"), derived("a"), endpoints={"jwksURI": "https://x"}) is None
    assert url("b", "https://own", "https://own") == "https://own"
    assert url("a", "https://own", derived("a"), endpoints={"jwksURI": "https://x"}) == "https://own"


def test_webhook_paths_are_stable() -> None:
    """Other tools register them by name."""
    assert ADMISSION.validate_path == "/validate-keystone-openstack-c5c3-io-v1alpha1-keystoneidentitybackend"
    assert ADMISSION.mutate_path == "/mutate-keystone-openstack-c5c3-io-v1alpha1-keystoneidentitybackend"


def test_typed_options_are_known_to_keystone() -> None:
    assert set(KNOWN) >= OWNED - {"driver", "domain_config_dir"}
    assert denial("page_size", read_only=True) is None


def test_health_check_provider_name_is_refused_in_any_case() -> None:
    """MySQL ignores letter case, and the health check needs that provider not to exist."""
    (found,) = check_provider_name("spec.oidc", "corp", "Moorage-Health-Check")
    assert (found.path, found.value) == ("spec.oidc.identityProviderName", "Moorage-Health-Check")


def test_regex_checks_stop_after_twenty_errors() -> None:
    obj = with_defaults(folders.given(folders.ROOT / "admission" / "231-more-complaints-than-anybody-reads")["object"])
    rule = obj["spec"]["mappings"][0]
    slow = {"type": "HTTP_OIDC_GROUPS", "regex": True}
    entries = [{**slow, "anyOneOf": [f"^(a+)+{entry}x{number}$" for number in range(32)]} for entry in range(14)]
    obj["spec"]["mappings"] = [{**rule, "remote": [rule["remote"][0], *entries]} for _ in range(4)]
    layer, errors, warnings = admit(obj)
    assert layer == "webhook"
    assert len(errors) == 20
    assert warnings == [
        f"spec.mappings: {4 * 14 * 32 - 20} more expressions were not checked: fix the rejected ones first"
    ]


@pytest.mark.parametrize(("tenant", "refused"), [("common", True), ("organizations", True), ("common-1f2e", False)])
def test_an_entra_issuer_without_a_tenant_is_refused(tenant, refused):
    obj = folders.given(folders.ROOT / "admission" / "189-oidc-issuer-with-a-query")["object"]
    obj["spec"]["oidc"]["issuer"] = f"https://login.microsoftonline.com/{tenant}/v2.0"
    _, errors, _ = admit(with_defaults(obj))
    assert [error.path for error in errors] == ["spec.oidc.issuer"] * refused


@pytest.mark.parametrize(
    ("groups", "has_tree", "refused"),
    [
        ([{"name": "Cloud Admins", "roleAssignments": [{"role": "member", "project": {"name": "web"}}]}], True, []),
        ([{"name": "ops"}], False, ["spec.ldap.groups"]),
        ([{"name": "ops", "description": "Operators"}], True, ["spec.groups[0].description"]),
        ([{"name": "ops"}, {"name": "ops"}], True, ["spec.groups[1].name"]),
        ([{"name": "ops"}, {"name": "OPS"}], True, ["spec.groups[1].name"]),
        ([{"name": "ops\n"}], True, ["spec.groups[0].name"]),
    ],
)
def test_directory_groups(groups, has_tree, refused):
    obj = with_field("groups", groups)
    obj["spec"]["ldap"].pop("groups", None)
    if has_tree:
        obj["spec"]["ldap"]["groups"] = {"treeDN": "ou=groups,dc=corp,dc=example,dc=org"}

    _, errors, _ = admit(obj)

    assert [error.path for error in errors] == refused


VERSION = "spec.mappingSchemaVersion"
LAB = {"name": "lab", "roles": [{"name": "member"}]}
ENTRY = "spec.mappings[0].local[0]"


@pytest.mark.parametrize(
    ("version", "local", "refused", "warned"),
    [
        ("3.0", {"projects": [LAB]}, False, []),
        ("2.0", {"projects": [LAB]}, False, [VERSION]),
        ("1.0", {"projects": [LAB | {"domain": {"name": "x"}}]}, True, [VERSION]),
        ("2.0", {"projectsJSON": "{0}"}, True, [f"{ENTRY}.projectsJSON"]),
        ("3.0", {"projects": [LAB], "groups": "ops", "domain": {"name": "x"}}, False, [f"{ENTRY}.projects[0].domain"]),
        (3.0, {}, True, []),
    ],
)
def test_version_and_rules(version, local, refused, warned):
    backend = clouds.oidc()
    backend["spec"]["mappingSchemaVersion"] = version
    backend["spec"]["mappings"][0]["local"][0] |= local

    _, errors, warnings = admit(with_defaults(backend))

    assert {error.path for error in errors} == ({VERSION} if refused else set())
    assert [item.partition(":")[0] for item in warnings if item.startswith("spec.mapping")] == warned


def test_directory_has_no_mapping_schema():
    backend = clouds.ldap()
    backend["spec"]["mappingSchemaVersion"] = "3.0"

    assert admit(with_defaults(backend))[0] == "rules"


@pytest.mark.parametrize(
    ("scope", "is_refused"),
    [
        ({}, True),
        ({"domainName": "corp", "system": True}, True),
        ({"system": True, "inherited": True}, True),
        ({"domainName": "corp", "inherited": True, "roleDomain": "corp"}, False),
    ],
)
def test_extra_role_needs_one_possible_scope(scope, is_refused):
    obj = with_defaults(VALID)
    obj["spec"]["ldap"]["groups"] = {"treeDN": obj["spec"]["ldap"]["suffix"]}
    obj["spec"]["groups"] = [{"name": "staff", "extraRoleAssignments": [{"role": "member", **scope}]}]

    _, errors, _ = admit(obj)

    paths = [error.message.partition(":")[0] for error in errors]
    assert paths == (["spec.groups[0].extraRoleAssignments[0]"] if is_refused else [])
