"""Changes of LDAP options and mapping rules are classified by what they may do to users."""

import pytest

from moorage.keystone.backend_settings.compare.effects import Effect, enables_everyone, of_config, of_mappings, of_rules
from moorage.keystone.backend_settings.ldap.stored import effective_options

WIDENS, CUTS, IDS, *_ = Effect
STAFF = {"group": {"id": "staff"}}


@pytest.mark.parametrize(
    ("option", "old", "new", "expected"),
    [
        ("user_filter", "(a=1)", None, {WIDENS}),
        ("user_filter", "(a=1)", "(objectClass=*)", {WIDENS}),
        ("user_filter", "(objectClass=*)", "(a=1)", {CUTS}),
        ("user_filter", "(a=1)", "(&(a=1)(!(b=2)))", {CUTS}),
        ("user_filter", "(a=1)", "(|(&(a=1))(b=2))", {WIDENS, CUTS}),
        ("user_filter", "(a=1)(b=2)", "(&(b=2)(a=1))", set()),
        ("user_id_attribute", None, "CN", set()),
        ("user_id_attribute", None, "uid", {IDS}),
        ("group_id_attribute", None, "ou", {CUTS}),
        ("user_tree_dn", "OU=People, dc=x", "ou=people,dc=x", set()),
        ("suffix", "dc=x", "dc=y", {WIDENS, CUTS}),
        ("user_enabled_mask", 2, "2", set()),
        ("user_enabled_mask", 2, None, {WIDENS}),  # without a numeric default, Keystone could read no user
        ("user_enabled_attribute", "active", None, {WIDENS}),
        ("user_enabled_attribute", "active", "locked", {WIDENS, CUTS}),
        ("user_enabled_emulation", None, True, {CUTS}),
        ("user_filter", "(!(a=1))", "(!(|(a=1)(a=2)))", {CUTS}),
        ("user_filter", "(!(a=1))(!(a=2))", "(!(|(a=1)(a=2)))", set()),
        ("user_enabled_invert", None, "no", set()),
        ("query_scope", None, "sub", {WIDENS}),
        ("url", "ldap://a:389/", "ldaps://a,ldaps://b", set()),
        ("url", "ldap://a", "ldap://b", {WIDENS, CUTS}),
        ("pool_size", 5, 6, set()),
    ],
)
def test_option(option, old, new, expected):
    assert of_config({"ldap": {option: old}}, {"ldap": {option: new}}) == expected


@pytest.mark.parametrize(
    ("mask", "default", "expected"), [("2", "512", True), ("2", "514", False), ("6", "2", True), ("", "true", True)]
)
def test_default_decides_who_is_enabled_without_an_attribute(mask, default, expected):
    options = effective_options({"ldap": {"user_enabled_mask": mask, "user_enabled_default": default}})

    assert enables_everyone(options) is expected


@pytest.mark.parametrize(("default", "expected"), [("false", True), ("true", False)])
def test_inversion_also_inverts_the_default(default, expected):
    options = effective_options({"ldap": {"user_enabled_invert": "true", "user_enabled_default": default}})

    assert enables_everyone(options) is expected


def rule(*local, claim="OIDC-sub", user=None, **condition):
    remote = [{"type": claim}, *([{"type": "OIDC-groups", **condition}] if condition else [])]
    return {"remote": remote, "local": [{"user": {"name": "{0}"} | (user or {})}, *local]}


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (None, [rule()], {WIDENS}),
        ([rule()], [rule(user={"type": "ephemeral"})], set()),
        ([rule(any_one_of=["a", "b"], regex=False)], [rule(any_one_of=["b", "a"])], set()),
        ([rule(any_one_of=["a"])], [rule(any_one_of=["a", "b"])], {WIDENS}),
        ([rule(not_any_of=["a"])], [rule(not_any_of=["a", "b"])], {CUTS}),
        ([rule(any_one_of=[])], [rule()], {WIDENS}),
        ([rule()], [rule(STAFF)], {WIDENS}),
        ([rule(), rule(STAFF, any_one_of=["a"])], [rule()], {CUTS}),
        ([rule({"groups": "{1}"}, whitelist=[])], [rule({"groups": "{1}"}, blacklist=[])], {WIDENS}),
        ([rule({"groups": "{1}"}, whitelist=["a", "b"])], [rule({"groups": "{1}"}, whitelist=["a"])], {CUTS}),
        ([rule({"groups": "{1}"}, blacklist=["a", "b"])], [rule({"groups": "{1}"}, blacklist=["a"])], {WIDENS}),
        ([rule({"groups": "{1}"}, whitelist=["a"])], [rule({"groups": "{1}"}, blacklist=["a"])], {WIDENS, CUTS}),
        ([rule({"groups": "{1}"}, blacklist=[])], [rule({"groups": "{0}"}, blacklist=[])], {WIDENS, CUTS}),
        ([rule({"groups": "{1}"}, blacklist=[])], [rule({"groups": "{1}"}, whitelist=["^.*$"], regex=True)], set()),
        ([rule()], [rule(user={"id": "x-{0}"})], {IDS}),
        ([rule()], [rule(claim="OIDC-email")], {WIDENS, CUTS, IDS}),
        ([rule(claim="HTTP_OIDC_SUB")], [rule()], {WIDENS, CUTS}),
        ([{"remote": [{"type": "OIDC-sub"}], "local": [STAFF]}], [rule(STAFF)], {WIDENS, IDS}),
    ],
)
def test_rules(old, new, expected):
    assert of_rules(old, new) == expected


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [("3.0", "2.0", {Effect.WIDENS_ACCESS}), (None, "3.0", {Effect.CUTS_ACCESS}), ("3.0", "3.0", set())],
)
def test_schema_3_revokes_roles(old, new, expected):
    mapping = {"rules": [{"remote": [{"type": "OIDC-sub"}], "local": [{"user": {"name": "{0}"}}]}]}

    assert of_mappings(mapping | {"schema_version": old}, mapping | {"schema_version": new}) == expected
