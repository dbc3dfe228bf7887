"""What two manifests alone show about an edit: what it omits, and whose access it may change."""

from dataclasses import replace

import pytest
from tests.keystone.backend.ldap_edits import ldap_spec, options_edit
from tests.keystone.external import federated
from tests.real.directory import CORP

from moorage.keystone.backend_settings.compare.ldap_lost_lines import access_warnings
from moorage.keystone.backend_settings.compare.lost_lines import scope_warnings
from moorage.keystone.backend_settings.ldap.disabled_accounts import ACCOUNT_LOCK
from moorage.keystone.backend_settings.mappings.rule_edits import rule_edit_warnings
from moorage.keystone.types.backend import KIND
from moorage.keystone.types.federation import DEFAULT_SCOPES, MappingLocal, MappingRule
from moorage.openstack.scripts.access_change import AccessChange

SUB = {"query_scope": "sub"}
GROUPS = {"group_tree_dn": f"ou=groups,{CORP}"}
FLAG = {"user_enabled_attribute": "active"}
LOCK = FLAG | {"user_enabled_invert": "true", "user_enabled_default": "false"}
NO_NAME = {"user_name_attribute": None}
SCOPE = "spec.extraOptions[query_scope]"
FILTER = "spec.ldap.users.filter"


def only(query):
    return {"user_filter": query}


@pytest.mark.parametrize(
    ("before", "after", "omitted"),
    [
        ({}, NO_NAME, ["user_name_attribute"]),
        ({}, {"user_name_attribute": ""}, ["user_name_attribute"]),
        ({}, {"user_name_attribute": "sn"}, []),
        ({"user_name_attribute": "SN"}, NO_NAME, []),
        (SUB, {"query_scop": "sub"}, ["query_scope"]),
        (SUB, {"query_scope": "one"}, []),
        ({"page_size": "5"}, {}, []),
        ({}, FLAG, []),  # this drops only Moorage's own defaults
        (FLAG, {}, ["user_enabled_attribute"]),
        (LOCK, FLAG, ["user_enabled_default", "user_enabled_invert"]),
    ],
)
def test_option_is_omitted_only_if_a_lost_line_changes_the_search(before, after, omitted):
    assert options_edit(before, after).omitted == omitted


@pytest.mark.parametrize(
    ("before", "after", "restored"),
    [
        (SUB, only("(a=1)"), SUB | only("(a=1)")),
        (SUB, FLAG, SUB | FLAG),
        (FLAG, {}, FLAG),
        (FLAG, {"user_enabled_default": "false"}, FLAG | {"user_enabled_default": "false"}),
    ],
)
def test_restoring_the_omitted_lines_keeps_the_stated_ones(before, after, restored):
    assert options_edit(before, after).restored == options_edit({}, restored).declared


def test_todays_search_uses_the_declared_connection():
    moved = {"url": "ldap://other.test", "page_size": "5"}

    assert options_edit(SUB, moved | only("(a=1)")).today == options_edit({}, moved | SUB).declared


@pytest.mark.parametrize(
    ("change", "needs_sample"),
    [
        ({"password": "new", "page_size": "5"}, False),
        ({"url": "ldap://directory.test,ldap://standby.test"}, False),
        (only(""), False),
        ({"url": "ldap://other.test"}, True),
        ({"user": "cn=other"}, True),
        ({"user_mail_attribute": "title"}, True),
    ],
)
def test_people_are_sampled_unless_only_the_connection_changes(change, needs_sample):
    edit = options_edit({}, {})
    changed = edit.declared | change

    assert replace(edit, declared=changed).needs_sample is needs_sample
    assert replace(edit, in_effect=changed).needs_sample is needs_sample


def test_objection_names_what_to_correct():
    edit = options_edit(SUB, NO_NAME)

    omission = edit.objection(AccessChange("many", omission_cuts=True))
    assert f"{SCOPE} (now sub, default one), spec.ldap.users.nameAttribute (now uid, default sn)" in omission
    assert SCOPE not in edit.objection(AccessChange("many", hides_group=True))


@pytest.mark.parametrize(
    ("mistake", "named", "unnamed"),
    [
        ("omission_cuts", ["LOSSES", "should lose"], ["GAINS"]),
        ("omission_widens", ["GAINS", "should get", "default (objectClass=*)"], ["LOSSES"]),
        ("hides_group", ["LOSSES", "spec.groups"], ["GAINS", "omit"]),
    ],
)
def test_objection_names_the_direction_of_the_mistake(mistake, named, unnamed):
    objection = options_edit(only("(a=1)"), {}).objection(AccessChange("LOSSES", "GAINS", **{mistake: True}))

    assert [word for word in (*named, *unnamed) if word in objection] == named


@pytest.mark.parametrize(
    ("after", "change", "reasons", "names_cache"),
    [
        (FLAG, AccessChange("some"), ["AccessReduced"], True),
        ({"user_attribute_ignore": "enabled"}, AccessChange("some"), ["AccessReduced"], True),
        (FLAG, AccessChange(gains="some"), ["AccessWidened"], False),
        (FLAG, AccessChange(), [], False),
        (only("(a=1)"), AccessChange("some", "some"), ["AccessReduced", "AccessWidened"], False),
    ],
)
def test_events_count_each_direction_and_give_the_delay_of_a_flag(after, change, reasons, names_cache):
    deployed = options_edit({}, after)
    reference = deployed.spec.keystone_ref.model_copy(update={"kind": "ExternalKeystone"})

    warnings = replace(deployed, spec=deployed.spec.model_copy(update={"keystone_ref": reference})).warnings(change)

    assert list(warnings) == reasons
    assert all(message.startswith("some") for message in warnings.values())
    assert ("cache_time" in str(warnings)) is names_cache
    assert "cache_time" not in str(deployed.warnings(change))


@pytest.mark.parametrize(
    ("before", "after", "omits_restriction"),
    [(only("(a=1)"), {}, True), (FLAG, {}, True), (SUB, {}, False), (only("(a=1)"), only("(a=*)"), False)],
)
def test_lost_restriction_is_recognized_without_a_test(before, after, omits_restriction):
    assert options_edit(before, after).omits_restriction is omits_restriction


@pytest.mark.parametrize(
    ("before", "after", "names"),
    [({}, {"page_size": "5"}, "domain"), ({}, SUB, "domain today"), (SUB, {}, "domain today restored")],
)
def test_only_the_needed_options_are_tested(before, after, names):
    edit = options_edit(before, after)
    every = {"domain": edit.declared, "today": edit.today, "restored": edit.restored}

    assert edit.sections == {name: every[name] for name in names.split()}


NO_FLAG = {"user_enabled_invert": "false"}
MASK = {"user_enabled_mask": "2", "user_enabled_default": "512"}


@pytest.mark.parametrize(
    ("before", "after", "loses", "gains"),
    [
        (FLAG, NO_FLAG, False, True),
        (FLAG, {}, True, True),
        (MASK | FLAG, MASK, False, True),
        (only("(a=1)"), {}, False, True),
        (NO_FLAG, FLAG, True, False),
        (SUB, {}, True, False),
        (only("(!(b=1))"), only("(!(|(b=1)(b=2)))"), True, False),
        (SUB, SUB | {"user_tree_dn": f"ou=staff,ou=people,{CORP}"}, True, False),
        (MASK | FLAG, FLAG | {"user_enabled_default": "512"}, True, True),
        (only("(a=1)"), only("(a=2)"), True, True),
    ],
)
def test_warning_names_only_the_possible_directions(before, after, loses, gains):
    (warning,) = access_warnings(ldap_spec(**before), ldap_spec(**after))

    assert ("may lose" in warning, "may get access" in warning) == (loses, gains)


WARNINGS = {
    "a lost name attribute": (
        {},
        NO_NAME,
        ["spec.ldap.users.nameAttribute: was removed", "default, sn,", "their login"],
    ),
    "a lost scope": (SUB, {}, [f"{SCOPE}: was removed"]),
    "a stated scope": (SUB, {"query_scope": "one"}, [f"{SCOPE}: changes to one"]),
    "a wider scope": ({}, SUB, None),
    "a lost filter": (only("(a=1)"), {}, [FILTER, "(objectClass=*)", "more users"]),
    "a first filter": ({}, only("(a=1)"), [FILTER]),
    "one more alternative": (only("(&(a=1)(b=1))"), only("(&(a=1)(|(b=1)(b=2)))"), None),
    "one alternative less": (only("(|(b=1)(b=2))"), only("(b=1)"), [FILTER]),
    "one more exclusion": (only("(!(b=1))"), only("(!(|(b=1)(b=2)))"), [FILTER]),
    "a first flag": (SUB, SUB | FLAG, ["spec.extraOptions[user_enabled_attribute]"]),
    "a lost flag": (FLAG, {}, ["[user_enabled_attribute]: was removed", "default, nsAccountLock,", "disabled users"]),
    "a lost flag without a default": (FLAG, NO_FLAG, ["was removed", "every user counts", "disabled users"]),
    "a lost flag that is the default": (dict(ACCOUNT_LOCK.options), {}, None),
    "a lost part of a flag": (FLAG | {"user_enabled_default": "false"}, FLAG, ["default, true,", "disabled users"]),
    "a lost scope without a flag": (SUB | NO_FLAG, NO_FLAG, ["default, one,"]),
    "a name in mixed case": ({}, {"user_name_attribute": "displayName"}, ["changes to displayName"]),
    "a lost list": ({"user_attribute_ignore": "x"}, {"user_attribute_ignore": ""}, ["changes to none"]),
    "an exclusion that is withdrawn": (only("(!(|(b=1)(b=2)))"), only("(!(b=1))"), None),
    "a lost mail attribute": ({"user_mail_attribute": "title"}, {}, None),
    "another server": ({}, {"url": "ldap://other.test"}, None),
    "another ID, which has its own warning": (GROUPS, GROUPS | {"group_id_attribute": "ou"}, None),
    "a parent tree with its subtrees": (SUB, SUB | {"user_tree_dn": CORP}, None),
    "a parent tree without them": ({}, {"user_tree_dn": CORP}, ["spec.ldap.users.treeDN"]),
    "another tree": (SUB, SUB | {"user_tree_dn": f"ou=other,{CORP}"}, ["spec.ldap.users.treeDN"]),
    "a filter of a subtree": (SUB, SUB | only("(a=1)"), [FILTER]),
    "first groups": ({}, GROUPS, None),
    "lost groups": (GROUPS, {}, ["spec.ldap.groups: "]),
    "a group filter": (GROUPS, GROUPS | {"group_filter": "(a=1)"}, ["spec.ldap.groups.filter", "their groups"]),
}


@pytest.mark.parametrize(("before", "after", "words"), WARNINGS.values(), ids=WARNINGS)
def test_ldap_warning(before, after, words):
    warnings = list(access_warnings(ldap_spec(**before), ldap_spec(**after)))

    assert len(warnings) == (1 if words else 0), warnings
    assert all(word in warnings[0] for word in words or ())


def test_backend_of_another_type_has_no_ldap_warning():
    other = ldap_spec().model_copy(update={"ldap": None})

    assert [*access_warnings(other, ldap_spec()), *access_warnings(ldap_spec(), other)] == []


def rule(claim="OIDC-groups", **condition):
    remote = [{"type": "OIDC-sub"}, {"type": claim, **condition}]
    return MappingRule.model_validate({"remote": remote, "local": [{"user": {"name": "{0}"}}]})


@pytest.mark.parametrize(
    ("declared", "warns"),
    [
        ([rule("OIDC-group", anyOneOf=["a", "b"])], True),
        ([rule(anyOneOf=["a", "bb"])], True),
        ([rule(anyOneOf=["a", "b"], regex=True)], True),
        ([rule()], False),  # held back
        ([rule("HTTP_OIDC_GROUPS", anyOneOf=["b", "a"])], False),
        ([rule(anyOneOf=["a"])], False),
        ([rule(anyOneOf=["a", "b", "c"])], False),
        ([rule(anyOneOf=["a", "b"]), rule(anyOneOf=["c"])], False),
        ([], False),
    ],
)
def test_rule_warns_of_a_replaced_condition(declared, warns):
    paths = [text.partition(":")[0] for text in rule_edit_warnings([rule(anyOneOf=["a", "b"])], declared)]

    assert paths == (["spec.mappings[0].remote"] if warns else [])


def test_scope_warns_only_when_it_is_removed():
    setting = {"scopes": [*DEFAULT_SCOPES, "groups"]}
    with_it, without_it = (KIND.parse(federated.oidc(**fields)).spec for fields in (setting, {}))

    assert [text.partition(":")[0] for text in scope_warnings(with_it, without_it)] == ["spec.oidc.scopes"]
    assert list(scope_warnings(without_it, with_it)) == []


def test_rule_for_another_group_warns_of_fewer_conditions():
    old, new = (
        item.model_copy(update={"local": (MappingLocal(group={"id": group}),)})
        for item, group in ((rule(anyOneOf=["a"]), "1"), (rule(), "2"))
    )

    assert [text.partition(":")[0] for text in rule_edit_warnings([old], [new])] == ["spec.mappings[0].remote"]


@pytest.mark.parametrize(("claim", "warnings"), [("OIDC-group", 1), ("OIDC-email", 0)])
def test_rule_without_conditions_warns_only_of_a_misspelt_claim(claim, warnings):
    assert len(list(rule_edit_warnings([rule()], [rule(claim)]))) == warnings
