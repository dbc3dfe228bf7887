"""Which part of a held LDAP edit is rolled out next, and which edit is a revert."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.keystone.backend.ldap_edits import ldap_spec
from tests.keystone.external import federated
from tests.real.directory import CORP

from moorage.apiserver.patch import merge_patch
from moorage.app.wait.obstacles import hold_grace
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.health import PROBE_AT
from moorage.keystone.backend.rollout.identity_gate import gate
from moorage.keystone.backend.rollout.reverts import is_revert, replaced_search
from moorage.keystone.backend_settings.ldap.disabled_accounts import ACCOUNT_LOCK, EVERYONE_ENABLED
from moorage.keystone.delivery.records.accepted import record
from moorage.keystone.types.backend import KIND

SUB = {"query_scope": "sub"}
FLAG = {"user_enabled_attribute": "active", "user_enabled_default": "false"}
BRANCH = {"user_tree_dn": f"ou=staff,ou=people,{CORP}"}
OTHER_TREE = {"user_tree_dn": f"ou=other,{CORP}"}
GROUPS = {"group_tree_dn": f"ou=groups,{CORP}"}
TYPO = {"url": "ldap://typo.test"}
HOLD = {"cause": "DirectoryRejects", "message": "down", "revision": "2-abc", "fields": ["spec.ldap.url"]}
FILTER = "spec.ldap.users.filter"


def only(query):
    return {"user_filter": query}


def backend(options, status=None, **metadata):
    metadata = {"name": "corp", "namespace": "openstack", "generation": 2} | metadata
    return KIND.parse({"metadata": metadata, "spec": ldap_spec(**options).to_wire(), "status": status or {}})


def edited(before, after, status=None, **metadata):
    held = {"accepted": record(backend(before)).to_wire(), "observedGeneration": 2, "heldChange": HOLD}
    return backend(after, merge_patch(held, status or {}), **metadata)


PARTS = {
    "a first filter": ({}, only("(a=1)"), only("(a=1)")),
    "a longer list of leavers": (only("(!(a=1))"), only("(!(|(a=1)(a=2)))"), only("(!(|(a=1)(a=2)))")),
    "a filter that also admits others": (only("(a=1)"), only("(a=2)"), only("(&(a=1)(a=2))")),
    "the same in a smaller tree": (SUB | only("(a=1)"), SUB | BRANCH | only("(a=2)"), SUB | only("(&(a=1)(a=2))")),
    "the same for another tree": (only("(a=1)"), OTHER_TREE | only("(a=2)"), None),
    "a narrower filter beside a mistyped tree": ({}, OTHER_TREE | only("(a=1)"), only("(a=1)")),
    "a wider filter": (only("(a=1)"), only("(|(a=1)(a=2))"), None),
    "a lost filter": (only("(a=1)"), {}, None),
    "a group filter": (GROUPS, GROUPS | {"group_filter": "(a=1)"}, GROUPS | {"group_filter": "(a=1)"}),
    "a filter of first groups": ({}, GROUPS | {"group_filter": "(a=1)"}, None),
    "a first flag": ({}, FLAG, FLAG),
    "a first flag beside a lost option": (SUB, FLAG, SUB | FLAG),
    "a flag that replaces the lines of an upgrade": (EVERYONE_ENABLED, FLAG, FLAG),
    "a flag that replaces another": ({"user_enabled_attribute": "old"}, FLAG, None),
    "a flag that repeats the defaults": ({}, {"user_enabled_invert": "true", "user_enabled_default": "false"}, None),
    "the default flag, stated": ({}, dict(ACCOUNT_LOCK.options), None),
    "an ignored flag": ({}, {"user_attribute_ignore": "enabled"}, None),
    "a smaller tree": (SUB, SUB | BRANCH, SUB | BRANCH),
    "a tree that the scope does not reach": ({}, BRANCH, None),
    "a lost scope": (SUB, {}, None),
}


def test_flag_that_replaces_the_detected_one_is_no_removal():
    assert gate(edited({}, FLAG | TYPO, {"disabledAccounts": {"attribute": "nsAccountLock"}})).removal is None


@pytest.mark.parametrize(
    ("cause", "status"), [(TYPO, {}), ({"user_id_attribute": "mail"}, {"heldChange": None})], ids=["stored", "new IDs"]
)
@pytest.mark.parametrize(("before", "after", "served"), PARTS.values(), ids=PARTS)
def test_part_that_only_removes_access_joins_the_running_settings(cause, status, before, after, served):
    gated = gate(edited(before, after | cause, status))

    assert (gated.removal and gated.backend.spec) == (served and ldap_spec(**served))


@pytest.mark.parametrize(("before", "after", "served"), PARTS.values(), ids=PARTS)
def test_part_is_applied_once(before, after, served):
    assert gate(gate(edited(before, after | TYPO)).backend).removal is None

    again = gate(edited(served or before, after | TYPO)).removal
    assert again is None or again.fields != (FILTER,)


@pytest.mark.parametrize(
    ("status", "metadata", "is_applied"),
    [
        ({"heldChange": {"cause": "TrialFailed"}}, {}, True),
        (
            {"heldChange": {"cause": "UnusableSettings", "revision": None}},
            {"annotations": {FORCE_ROLLOUT: "true"}},
            True,
        ),
        ({}, {"annotations": {FORCE_ROLLOUT: "1-old"}}, True),
        ({"heldChange": None}, {}, False),
        ({"heldChange": {"cause": "SuspectedTypo"}}, {}, False),
        ({"observedGeneration": 1}, {}, False),
        ({}, {"annotations": {FORCE_ROLLOUT: "2-abc"}}, False),
        ({}, {"annotations": {FORCE_ROLLOUT: "true"}}, True),
        ({}, {"deletionTimestamp": "2026-01-01T00:00:00Z"}, False),
    ],
)
def test_part_is_applied_only_while_the_ldap_settings_are_held(status, metadata, is_applied):
    assert bool(gate(edited({}, TYPO | only("(a=1)"), status, **metadata)).removal) is is_applied


def test_edit_without_another_part_is_retested_only_if_a_secret_is_to_blame():
    bad_password = {"heldChange": {"fields": ["spec.ldap.bindCredentialsSecretRef"]}}

    assert gate(edited({}, only("(a=1)"))).removal is None
    assert gate(edited({}, only("(a=1)"), bad_password)).removal
    assert gate(edited({}, SUB | only("(a=1)"))).removal


def test_failed_part_gives_way_to_the_next_until_something_changes():
    def removal(rejection=None, status=None, **metadata):
        rejections = [rejection.to_wire() | {"settings": rejection.rejects}] if rejection else []
        after = SUB | TYPO | BRANCH | only("(a=1)")
        return gate(edited(SUB, after, {"rejections": rejections} | (status or {}), **metadata)).removal

    first = removal().rejected("nobody is left")
    second = removal(first).rejected("no such tree")

    assert second.fields == (FILTER, "spec.ldap.users.treeDN")
    assert second.message.startswith("spec.ldap.users.treeDN")
    assert second.revision == ""
    assert removal(second) is None

    assert removal(second, annotations={PROBE_AT: "now"}).fields == (FILTER,)
    assert removal(second, {"observedGeneration": 3}, generation=3).fields == (FILTER,)
    assert removal(second, {"heldChange": {"revision": "2-new"}}).fields == (FILTER,)


@pytest.mark.parametrize(
    ("after", "path"),
    [({"group_filter": "(a=1)"}, "spec.ldap.groups.filter"), (FLAG, "spec.extraOptions[user_enabled_attribute]")],
)
def test_part_is_named_by_its_field(after, path):
    assert gate(edited(GROUPS, GROUPS | TYPO | after)).removal.fields == (path,)


def test_held_provider_has_no_such_part():
    obj = federated.oidc()
    status = {"accepted": record(KIND.parse(obj)).to_wire(), "heldChange": HOLD | {"cause": "UnusableSettings"}}
    held = KIND.parse(merge_patch(obj, {"metadata": {"generation": 2}, "status": status | {"observedGeneration": 2}}))

    assert gate(held) == (held, None, None)


def test_served_part_has_the_declared_roles_and_no_rejection_of_other_settings():
    rejections = [HOLD | {"cause": cause, "settings": "s"} for cause in ("DirectoryRejects", "SuspectedTypo")]
    refusal = {"revision": "2-abc", "reason": "BindFailed", "message": "refused", "impact": 3}
    after = TYPO | only("(a=1)") | {"groups": [{"name": "new"}]}

    served, held, removal = gate(edited({}, after, {"rejections": rejections, "directoryRejection": refusal}))

    assert held.revision == HOLD["revision"]
    assert [item.cause for item in served.status.rejections] == ["SuspectedTypo"]
    assert (served.status.held_change, served.status.directory_rejection) == (None, None)
    assert (bool(served.spec.groups), bool(removal.accepted.spec.groups)) == (True, False)


def test_wait_outlasts_a_hold_until_its_removal_is_in_effect():
    def grace(before):
        obj = KIND.to_wire(edited(before, {"user_id_attribute": "mail"} | only("(a=1)")))
        return hold_grace(obj, after_change=True)

    assert grace({}) is None
    assert grace(only("(a=1)"))


def after_rollouts(now, first, *edits):
    """Return the status after each of these settings has been in effect."""
    status = {}
    for options in (first, *edits):
        current = backend(options, status)
        accepted = record(current).model_copy(update={"replaced_search": replaced_search(current, now)})
        status = {"accepted": accepted.to_wire()}
    return status


@pytest.mark.parametrize(
    ("history", "declared", "hours", "expected"),
    [
        ([{}, SUB], {}, 23, True),
        ([{}, only("(a=1)")], {}, 0, True),
        ([{}, SUB], TYPO, 0, True),
        ([{}, SUB, SUB, SUB | {"page_size": "5"}], {}, 0, True),
        ([{}, SUB], {}, 24, False),
        ([{}, SUB], only("(a=1)"), 0, False),
        ([{}, SUB, SUB | FLAG], {}, 0, False),
        ([SUB], {}, 0, False),
    ],
)
def test_revert_returns_to_the_last_search_within_a_day(history, declared, hours, expected):
    now = datetime.now(UTC).replace(microsecond=0)
    status = after_rollouts(now, *history)

    assert is_revert(backend(declared, status), now + timedelta(hours=hours)) is expected


def test_new_backend_reverts_nothing():
    assert not is_revert(backend({}), datetime.now(UTC))
