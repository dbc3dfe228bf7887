"""Which roles a backend revokes. It takes those of others only after a whole comparison, and with consent."""

from dataclasses import replace

import pytest
from tests.keystone.backend.snapshots import backend_of, snapshot

from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.backend.reconcile.lifecycle.report_parts import conflict_report
from moorage.keystone.backend.reconcile.roles import ownership
from moorage.keystone.backend.reconcile.state import ConflictingBackend
from moorage.keystone.roles.record import grant_of
from moorage.keystone.roles.state import Comparison, Entry, Roles
from moorage.keystone.types.backend import KIND, AppliedGrant

READY = snapshot({})
BY_HAND = Entry("ops", "ops-id", AppliedGrant(role="by-hand", role_id="by-hand-id"))
ANOTHER = Entry("ops", "ops-id", AppliedGrant(role="another", role_id="another-id"))
OWN = Entry("ops", "ops-id", AppliedGrant(role="own", role_id="own-id"))
PREEXISTING = Entry("ops", "ops-id", AppliedGrant(role="preexisting", role_id="preexisting-id"))


def backend(mode, status, metadata):
    obj = backend_of({"status": status, "metadata": metadata})
    obj["spec"] |= {"roleOwnership": mode} if mode else {}
    return KIND.parse(obj)


def state(
    *found,
    declared="All",
    served="All",
    owns=False,
    gap="",
    protected=(),
    revoked=(),
    recorded=(),
    is_compared=True,
    unresolved=(),
    is_provisional=False,
    compared_domain=READY.domain_id,
    **more,
):
    """`found` are the undeclared roles that others assigned. The spec declares none, and `recorded` lists former ones."""
    record = {"name": "ops", "id": "ops-id", "grants": [OWN.item.to_wire()] if OWN in recorded else []}
    record |= {"preexisting": [PREEXISTING.item.to_wire()]} if PREEXISTING in recorded else {}
    status = {"applied": {"groups": [record]}, "domainID": compared_domain} | ({"ownsRoles": True} if owns else {})
    metadata = more.pop("metadata", {})

    reasons = {grant_of(READY, entry): f"{entry} stays" for entry in protected}
    comparison = Comparison(found, reasons, gap, "", unresolved, is_provisional) if is_compared else None
    gone = frozenset(grant_of(READY, entry) for entry in revoked)
    roles = Roles(comparison=comparison, revoked=gone, protected={} if is_compared else reasons)
    backends = {"declared": backend(declared, status, metadata), "in_effect": backend(served, status, metadata)}
    return replace(READY, **backends, roles=roles, **more)


def forced(*found):
    return {"annotations": {FORCE_ROLLOUT: ownership.ownership_revokes_roles(state(*found)).revision}}


OFF = {"declared": None, "served": None, "is_compared": False}
LOST_CONFLICT = {"conflicting": (ConflictingBackend("winner", "spec.domain.name"),)}
DELETED = {"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}
HELD = "ChangeHeldBack"
CASES = {
    # The state, whether it owns all roles, what it revokes, and why it is not Ready.
    "turned on, with nothing to revoke": (state(), True, [], None),
    "turned on, with a role to revoke": (state(BY_HAND, recorded=[OWN]), False, [OWN], HELD),
    "turned on, and forced": (state(BY_HAND, metadata=forced(BY_HAND)), True, [BY_HAND], None),
    "forced, before another role appeared": (state(BY_HAND, ANOTHER, metadata=forced(BY_HAND)), False, [], HELD),
    "turned on, with only a protected role": (state(BY_HAND, protected=[BY_HAND]), True, [], "RoleProtected"),
    "turned on, before a comparison": (state(is_compared=False, recorded=[OWN]), False, [], None),
    "turned on, with an incomplete comparison": (state(BY_HAND, gap="truncated"), False, [], "RolesNotCompared"),
    "turned on, with a group that is not found": (state(unresolved=(BY_HAND,)), False, [], HELD),
    "forced, with a group that is not found": (
        state(ANOTHER, unresolved=(BY_HAND,), metadata=forced(BY_HAND, ANOTHER)),
        True,
        [ANOTHER],
        None,
    ),
    "recorded for another domain": (state(BY_HAND, owns=True, compared_domain="other"), False, [], HELD),
    "recorded before there was a domain": (state(BY_HAND, owns=True, compared_domain=None), False, [], HELD),
    "in effect, while Keystone is down": (state(owns=True, is_compared=False, lookup=None), True, [], None),
    "in effect": (state(BY_HAND, owns=True, recorded=[OWN]), True, [OWN, BY_HAND], None),
    "in effect, with an incomplete comparison": (
        state(BY_HAND, owns=True, gap="cut"),
        True,
        [BY_HAND],
        "RolesNotCompared",
    ),
    "in effect, without a comparison": (state(owns=True, is_compared=False, recorded=[OWN]), True, [], None),
    "in effect, after a revocation": (state(BY_HAND, ANOTHER, owns=True, revoked=[BY_HAND]), True, [ANOTHER], None),
    "in effect, with protected roles": (
        state(BY_HAND, ANOTHER, owns=True, recorded=[OWN], protected=[OWN, BY_HAND]),
        True,
        [ANOTHER],
        "RoleProtected",
    ),
    "in effect, with a role that existed before": (
        state(PREEXISTING, owns=True, recorded=[PREEXISTING]),
        True,
        [PREEXISTING],
        None,
    ),
    "off": (state(**OFF, recorded=[OWN]), False, [OWN], None),
    "off, with a protected role": (state(**OFF, recorded=[OWN], protected=[OWN]), False, [], "RoleProtected"),
    "off, with a role that existed before": (state(**OFF, recorded=[PREEXISTING]), False, [], "RoleRetained"),
    "turned off during a hold": (state(BY_HAND, owns=True, declared="Assigned"), False, [], None),
    "a lost line": (state(BY_HAND, owns=True, declared=None), True, [BY_HAND], None),
    "a lost line before it took effect": (state(declared=None), False, [], None),
    "turned on during a hold": (state(BY_HAND, owns=True, served=None), False, [], None),
    "the loser of a conflict": (state(BY_HAND, owns=True, **LOST_CONFLICT), False, [], None),
    "a backend that is being deleted": (state(BY_HAND, owns=True, **DELETED), False, [], None),
}


@pytest.mark.parametrize(("given", "owns", "revoked", "reason"), CASES.values(), ids=CASES)
def test_ownership(given, owns, revoked, reason):
    outcome = ownership.no_undeclared_role_remains(given)

    assert ownership.owns_all_roles(given) is owns
    assert ownership.removals(given) == revoked
    assert (outcome and outcome.reason) == reason


@pytest.mark.parametrize(
    ("given", "patch"),
    [
        (state(), {"ownsRoles": True}),
        (state(**OFF, owns=True), {"ownsRoles": None}),
        (state(**OFF), {}),
        (state(BY_HAND), {}),
        (state(is_provisional=True), {}),
        (state(is_provisional=True, owns=True), {"ownsRoles": True}),
    ],
)
def test_consent_is_recorded_until_ownership_ends(given, patch):
    assert ownership.ownership_status(given) == patch


def test_consent_ends_when_another_backend_takes_the_domain():
    assert conflict_report(state(owns=True), "RolesReady", "taken").status["ownsRoles"] is None


def test_hold_lists_what_would_be_revoked_once_all_of_it_is_known():
    held = ownership.ownership_revokes_roles(state(BY_HAND, ANOTHER, protected=[ANOTHER]))

    assert (str(BY_HAND) in held.message, str(ANOTHER) in held.message) == (True, False)
    assert held.revision == ownership.ownership_revokes_roles(state(BY_HAND)).revision
    assert ownership.ownership_revokes_roles(state(BY_HAND, gap="truncated")) is None
    assert ownership.ownership_revokes_roles(state(is_compared=False)) is None


def test_hold_lists_every_role_and_its_condition_stays_within_the_limit():
    name = "n" * 255
    found = [Entry(name, "id", AppliedGrant(role=f"{name}{number}", role_id=str(number))) for number in range(100)]

    message = ownership.ownership_revokes_roles(state(*found)).message
    assert all(str(entry) in message for entry in found)
    assert len(ownership.no_undeclared_role_remains(state(*found)).message) < 32768


def test_hold_explains_a_group_that_is_not_found():
    message = ownership.ownership_revokes_roles(state(unresolved=(BY_HAND,))).message

    assert str(BY_HAND) in message
    assert "openstack group list" in message
    assert "openstack group list" not in ownership.ownership_revokes_roles(state(BY_HAND)).message


def test_revision_in_a_users_annotation_survives_an_upgrade():
    assert ownership.ownership_revokes_roles(state(BY_HAND)).revision == "ownership-bec385e6"


def test_ready_message_says_whether_other_roles_may_exist():
    assert ownership.roles_note(state(**OFF)) == ""
    assert ownership.roles_note(state()).endswith("no others")
