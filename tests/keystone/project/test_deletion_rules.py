"""The next step of a deletion in each observed state. test_deletion.py runs whole deletions."""

from dataclasses import replace

import pytest
from tests.keystone.external.harness import REFERENCE
from tests.keystone.project.harness import manifest

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.outcome import Waiting
from moorage.keystone.connection.fault import Fault
from moorage.keystone.connection.reference import API_NOT_READY, NO_CREDENTIAL, NO_KEYSTONE
from moorage.keystone.project.decide_deletion import deletion_step
from moorage.keystone.project.holds import held_change
from moorage.keystone.project.markers import Marker, Retention
from moorage.keystone.project.members import MemberRole, Standing, TrackedRole
from moorage.keystone.project.ownership import Claimant, TeamRole
from moorage.keystone.project.services.state import Contents
from moorage.keystone.project.state import DeleteProject, ProjectState, RevokeRole, RoleReport, UpdateProject
from moorage.keystone.types.project import KIND, Status
from moorage.openstack.identity.projects import Project
from moorage.runtime.spec import Event, Finalized

TEAM = TeamRole("corp", "staff", "member")
MARKER = Marker("moorage:project:openstack:optics", "here")
RETAINED = MARKER._replace(retention=Retention.ENABLED, team=frozenset({TEAM.digest}))
ADOPTED = Project("id", "optics", "corp")
ENABLED = replace(ADOPTED, tags=tuple(MARKER.tags))
DISABLED = replace(ADOPTED, enabled=False, tags=tuple(RETAINED.tags))
ROLE = MemberRole("corp", "corp", "staff", "1", "member", "2")
REVISION = "delete-12345678"
FAILURE = Waiting("WriteFailed", "refused")
ROLES_REMAIN = (RoleReport("other", None, False), RoleReport("corp", Waiting("WaitingForBackend", "later"), False))
WITH_CHILD = {"found": replace(DISABLED, enabled=True), "enabled_children": ("thesis",)}
KEPT = [("Normal", "ProjectRetained")]


def state(*, force="", spec=(), **observed):
    """A disabled and empty project with the policy Delete, unless the arguments differ."""
    obj = manifest(REFERENCE, **{"deletionPolicy": "Delete", **dict(spec)})
    obj["metadata"] |= {"uid": "1234567890", "annotations": {FORCE_ROLLOUT: force}}
    obj["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    defaults = {"found": DISABLED, "contents": Contents(), "claimant": Claimant("here", team=frozenset({TEAM}))}
    return ProjectState(KIND.parse(obj), **(defaults | observed))


def final_events(given):
    step = deletion_step(given)
    assert isinstance(step, Finalized)
    return [(event.type, event.reason) for event in step.events]


def test_empty_project_is_deleted():
    assert deletion_step(state()) == DeleteProject()


@pytest.mark.parametrize(
    ("observed", "changes"),
    [
        pytest.param({"found": ENABLED}, {"enabled": False, "tags": RETAINED.tags}, id="first"),
        pytest.param(
            {"found": replace(DISABLED, enabled=True), "claimant": Claimant()}, {"enabled": False}, id="by hand"
        ),
        pytest.param({"found": ENABLED, "enabled_children": ("thesis",)}, {"tags": RETAINED.tags}, id="with a child"),
        pytest.param(
            {"found": replace(ENABLED, enabled=False)},
            {"tags": RETAINED._replace(retention=Retention.DISABLED).tags},
            id="suspended",
        ),
        pytest.param(
            {"found": replace(ADOPTED, tags=tuple(MARKER._replace(backends=("old",)).tags))},
            {"enabled": False, "tags": RETAINED._replace(backends=("old",)).tags},
            id="after its backend",
        ),
    ],
)
def test_project_is_disabled_and_marked_first(observed, changes):
    assert deletion_step(state(roles=ROLES_REMAIN, **observed)) == UpdateProject(changes)


def test_recorded_project_without_its_tags_is_marked_again():
    given = state(found=ADOPTED)
    recorded = given.resource.model_copy(update={"status": Status(project_id="id")})

    assert deletion_step(replace(given, resource=recorded)) == UpdateProject({"enabled": False, "tags": RETAINED.tags})


def test_failed_revocation_is_not_retried_at_once():
    step = deletion_step(state(tracked=(TrackedRole(ROLE, Standing.UNTRACKED),), revocation_error="refused"))

    assert (step.reason, step.after) == ("Deleting", 300)


def test_role_without_a_backend_is_revoked_before_any_hold():
    given = state(tracked=(TrackedRole(ROLE, Standing.UNTRACKED),), contents=Contents(data=("volume thesis",)))

    assert deletion_step(given) == RevokeRole(ROLE)


@pytest.mark.parametrize(
    "observed",
    [
        {"unknown": Fault(API_NOT_READY, "down")},
        {"roles": ROLES_REMAIN},
        {"roles": ROLES_REMAIN, "found": ADOPTED},
        {"contents": None},
        {"failure": FAILURE},
    ],
    ids=["Keystone is down", "roles", "roles of an adopted project", "contents unknown", "failed deletion"],
)
def test_deletion_waits_without_a_hold(observed):
    step = deletion_step(state(**observed))

    assert (type(step), step.reason) == (Waiting, "Deleting")
    assert step.after is not None
    assert held_change(state(**observed)) is None


@pytest.mark.parametrize(
    ("observed", "cause", "revision"),
    [
        ({"contents": Contents(data=("volume thesis",))}, "ProjectNotEmpty", ""),
        ({"contents": Contents(data=("volume thesis",)), "force": REVISION}, "ProjectNotEmpty", ""),
        ({"contents": Contents(uninspected=("nova",))}, "ServiceNotInspected", REVISION),
        ({"contents": Contents(uninspected=("nova",)), "force": "delete-other"}, "ServiceNotInspected", REVISION),
        ({"found": ENABLED, "failure": FAILURE}, "ProjectNotDisabled", REVISION),
        (WITH_CHILD, "ProjectNotDisabled", REVISION),
        ({"unknown": Fault(NO_CREDENTIAL, "gone")}, "ProjectNotDisabled", REVISION),
        (
            {"tracked": (TrackedRole(ROLE, Standing.DECLARED_BY_BACKEND),), "force": REVISION},
            "RoleStillDeclared",
            "moved-5b903594",
        ),
    ],
)
def test_deletion_is_held(observed, cause, revision):
    held = held_change(state(**observed))

    assert (held.cause, held.revision) == (cause, revision)
    assert deletion_step(state(**observed)).message == held.message


def test_project_that_stays_need_not_be_disabled():
    deleted = state(unknown=Fault(NO_CREDENTIAL, "gone"))
    obj = deleted.resource.to_wire()
    del obj["metadata"]["deletionTimestamp"]

    assert held_change(replace(deleted, resource=KIND.parse(obj))) is None


def test_project_that_is_about_to_be_disabled_is_not_held():
    assert held_change(state(found=ENABLED)) is None


def test_force_deletes_a_project_that_could_not_be_inspected():
    assert deletion_step(state(contents=Contents(uninspected=("nova",)), force=REVISION)) == DeleteProject()


@pytest.mark.parametrize(
    "observed",
    [
        {"spec": {"deletionPolicy": "Retain"}},
        {"found": ADOPTED},
        {"found": ENABLED, "failure": FAILURE, "force": REVISION},
        WITH_CHILD | {"force": REVISION},
    ],
    ids=["Retain", "adopted", "forced while it cannot be disabled", "forced with a child"],
)
def test_project_is_kept(observed):
    assert final_events(state(**observed)) == KEPT


@pytest.mark.parametrize("found", [ADOPTED, DISABLED])
def test_event_says_whether_the_kept_project_is_disabled(found):
    (event,) = deletion_step(state(spec={"deletionPolicy": "Retain"}, found=found)).events

    assert event.message.endswith("disabled") != found.enabled


@pytest.mark.parametrize(
    ("status", "events"), [(Status(project_id="id"), [("Warning", "ProjectAbandoned")]), (Status(), [])]
)
def test_project_that_was_taken_over_is_reported_as_left(status, events):
    given = state(found=None, refusal=Waiting("OwnedByAnotherInstallation", "taken"))

    assert final_events(replace(given, resource=given.resource.model_copy(update={"status": status}))) == events


def test_deleted_project_reports_only_its_deletion():
    deleted = Event("Normal", "ProjectDeleted", "gone")
    given = state(found=None, events=(deleted,))
    recorded = given.resource.model_copy(update={"status": Status(project_id="id")})

    assert final_events(replace(given, resource=recorded)) == [("Normal", "ProjectDeleted")]


@pytest.mark.parametrize(
    ("reason", "observed"),
    [
        (NO_KEYSTONE, {}),
        (NO_CREDENTIAL, {"spec": {"keystoneRef": {"name": "deployed"}}}),
        (NO_CREDENTIAL, {"force": REVISION}),
    ],
)
def test_project_without_its_keystone_is_abandoned(reason, observed):
    assert final_events(state(unknown=Fault(reason, "gone"), **observed)) == [("Warning", "ProjectAbandoned")]
