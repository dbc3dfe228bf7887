"""An edit of spec.groups that disagrees with the mapping rules keeps the old access."""

from dataclasses import replace

import pytest
from tests.keystone.backend.snapshots import backend_of, snapshot
from tests.keystone.roles import group

from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.backend.reconcile.federation.group_gate import roles_move_to_unmapped_group, with_mapped_groups
from moorage.keystone.delivery.records.accepted import accepted_backend, record, with_fields
from moorage.keystone.types.backend import KIND

READY = snapshot({"type": "OIDC"})
OWN = {"name": READY.domain_name}
OPS = group("ops", "member")
TYPO = group("opps", "member")
GUESTS = group("guests", "member")
PROJECT = {"name": "ops", "domain": OWN, "roles": [{"name": "member"}]}
EXTRA = {"extraRoleAssignments": [{"role": "reader", "system": True}]}


def rule(local, **remote):
    return {"remote": [{"type": "groups", **remote}], "local": [local]}


def naming(*names, domain=OWN):
    return [rule({"group": {"name": name, "domain": domain}}) for name in names]


def edit(before, after, rules, type_="OIDC", force=""):
    obj = backend_of({"type": type_, "metadata": {"annotations": {FORCE_ROLLOUT: force}}})
    obj["spec"] |= {"groups": before, "mappings": naming("ops")}
    obj["status"]["accepted"] = record(KIND.parse(obj)).to_wire()
    obj["status"]["applied"] = {"groups": [{"name": "ops", "id": "ops-id"}]}

    obj["spec"] |= {"groups": after, "mappings": rules}
    return replace(READY, declared=KIND.parse(obj), in_effect=KIND.parse(obj))


def served(state):
    return [item.to_wire() for item in with_mapped_groups(state).in_effect.spec.groups]


ROLLS_OUT = None
CASES = {
    # The groups before and after the edit, the rules, and the groups in effect during the hold.
    "a typo": ([OPS], [TYPO], naming("ops"), [OPS]),
    "another letter case": ([OPS], [group("Ops", "member")], naming("ops"), [OPS]),
    "an unrelated name": ([OPS], [group("team", "member")], naming("ops"), [OPS]),
    "extra roles": ([{"name": "ops"} | EXTRA], [{"name": "opps"} | EXTRA], naming("ops"), [{"name": "ops"} | EXTRA]),
    "a removed role too": ([group("ops", "member", "admin")], [TYPO], naming("ops"), [OPS]),
    "an added role too": ([OPS], [group("opps", "member", "admin")], naming("ops"), [OPS]),
    "a removed group too": ([GUESTS, OPS], [TYPO], naming("ops", "guests"), [OPS]),
    "an old group that stays": (
        [group("ops", "reader", "member")],
        [group("ops", "reader") | {"description": "new"}, group("opps", "reader", "member")],
        naming("ops"),
        [group("ops", "reader", "member") | {"description": "new"}],
    ),
    "a rule in another letter case": ([OPS], [TYPO], naming("OPS"), [OPS]),
    "a rule with the group's ID": ([OPS], [TYPO], [rule({"group": {"id": "ops-id"}})], [OPS]),
    "a rule with the domain's ID": ([OPS], [TYPO], naming("ops", domain={"id": READY.domain_id}), [OPS]),
    "a whitelist": ([OPS], [TYPO], [rule({"groups": "{0}", "domain": OWN}, whitelist=["ops"])], [OPS]),
    "a rename on both sides": ([OPS], [TYPO], naming("opps"), ROLLS_OUT),
    "rules for both groups": ([OPS], [TYPO], naming("ops", "opps"), ROLLS_OUT),
    "a rule for another domain": ([OPS], [TYPO], naming("ops", domain={"name": "other"}), ROLLS_OUT),
    "a rule with another ID": ([OPS], [TYPO], [rule({"group": {"id": "other"}})], ROLLS_OUT),
    "a project of that name": ([OPS], [TYPO], [rule({"projects": [PROJECT]})], ROLLS_OUT),
    "a removal": ([OPS, GUESTS], [GUESTS], naming("ops"), ROLLS_OUT),
    "a removal beside another rename": ([OPS, GUESTS], [group("guest", "member")], naming("ops"), ROLLS_OUT),
    "an additional group": ([OPS], [OPS, TYPO], naming("ops"), ROLLS_OUT),
    "a new group with other roles": ([OPS], [group("opps", "reader")], naming("ops"), ROLLS_OUT),
    "a typo that is already in effect": ([TYPO], [TYPO], naming("ops"), ROLLS_OUT),
}


@pytest.mark.parametrize("type_", ["OIDC", "SAML"])
@pytest.mark.parametrize(("before", "after", "rules", "kept"), CASES.values(), ids=CASES)
def test_edit_with(before, after, rules, kept, type_):
    state = edit(before, after, rules, type_)
    held = roles_move_to_unmapped_group(state)

    assert served(state) == (kept or after)
    assert (held and (held.cause, held.fields)) == (kept and ("SuspectedTypo", ("spec.groups", "spec.mappings")))


def test_hold_says_how_to_end_the_old_access():
    held = roles_move_to_unmapped_group(edit([OPS], [GUESTS], naming("ops", "other")))

    assert held.message.endswith("To end it now, remove the old group from the rules too")
    assert served(edit([OPS], [GUESTS], naming("other"))) == [GUESTS]


def test_force_covers_only_its_own_edit():
    revision = roles_move_to_unmapped_group(edit([OPS], [TYPO], naming("ops"))).revision

    assert revision == "groups-947c5268"  # it is in users' annotations
    assert served(edit([OPS], [TYPO], naming("ops"), force=revision)) == [TYPO]
    assert served(edit([OPS], [GUESTS], naming("ops"), force=revision)) == [OPS]


def test_rename_waits_for_its_rule_without_being_a_typo():
    state = edit([OPS], [TYPO], naming("opps"))
    state = replace(
        state, in_effect=with_fields(state.in_effect, mappings=accepted_backend(state.declared).spec.mappings)
    )

    assert (served(state), roles_move_to_unmapped_group(state)) == ([OPS], None)


def test_groups_that_another_hold_keeps_are_not_edited():
    state = edit([OPS], [TYPO, group("new", "admin")], naming("ops"))

    assert served(replace(state, in_effect=accepted_backend(state.declared))) == [OPS]


@pytest.mark.parametrize("state", [READY, edit(None, None, naming("ops"))], ids=["first settings", "no groups"])
def test_nothing_is_held_with(state):
    assert with_mapped_groups(state) is state
