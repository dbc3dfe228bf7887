"""The next step of a deletion in each observed state. test_deletion.py runs whole deletions."""

from dataclasses import replace

import pytest
from tests.keystone.external.harness import REFERENCE
from tests.keystone.project.harness import manifest

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.outcome import Waiting
from moorage.keystone.backend.settings.reference import API_NOT_READY, NO_CREDENTIAL, NO_KEYSTONE
from moorage.keystone.backend.settings.render_inputs import Fault
from moorage.keystone.project.decide_deletion import deletion_step, held_deletion
from moorage.keystone.project.services.state import Contents
from moorage.keystone.project.state import DeleteProject, ProjectState, RoleReport, UpdateProject
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.projects import Project
from moorage.runtime.spec import Event, Finalized

OWNER, RETAINED = "moorage:project:openstack:optics", "moorage:retained:enabled"
ENABLED = Project("id", "optics", "corp", tags=(OWNER,))
DISABLED = replace(ENABLED, enabled=False, tags=(OWNER, RETAINED))
REVISION = "delete-12345678"
FAILURE = Waiting("WriteFailed", "refused")
ROLES_REMAIN = (RoleReport("other", None, False), RoleReport("corp", Waiting("WaitingForBackend", "later"), False))
KEPT = [("Normal", "ProjectRetained")]


def state(*, force="", spec=(), **observed):
    """A disabled and empty project with the policy Delete, unless the arguments differ."""
    obj = manifest(REFERENCE, **{"deletionPolicy": "Delete", **dict(spec)})
    obj["metadata"] |= {"uid": "1234567890", "annotations": {FORCE_ROLLOUT: force}}
    return ProjectState(KIND.parse(obj), **{"found": DISABLED, "contents": Contents(), **observed})


def final_events(given):
    step = deletion_step(given)
    assert isinstance(step, Finalized)
    return [(event.type, event.reason) for event in step.events]


def test_empty_project_is_deleted():
    assert deletion_step(state()) == DeleteProject()


@pytest.mark.parametrize("found", [ENABLED, replace(DISABLED, enabled=True)], ids=["first", "enabled by hand"])
def test_project_is_disabled_first(found):
    step = deletion_step(state(found=found, roles=ROLES_REMAIN))

    assert step == UpdateProject({"enabled": False, "tags": [OWNER, RETAINED]})


def test_suspended_project_is_marked_as_such():
    step = deletion_step(state(found=replace(ENABLED, enabled=False)))

    assert step == UpdateProject({"enabled": False, "tags": [OWNER, "moorage:retained:disabled"]})


@pytest.mark.parametrize(
    "observed",
    [
        {"unknown": Fault(API_NOT_READY, "down")},
        {"roles": ROLES_REMAIN},
        {"roles": ROLES_REMAIN, "spec": {"mode": "Adopt"}},
        {"contents": None},
        {"failure": FAILURE},
    ],
    ids=["Keystone is down", "roles", "roles of an adopted project", "contents unknown", "failed deletion"],
)
def test_deletion_waits_without_a_hold(observed):
    step = deletion_step(state(**observed))

    assert (type(step), step.reason) == (Waiting, "Deleting")
    assert step.after is not None
    assert held_deletion(state(**observed)) is None


@pytest.mark.parametrize(
    ("observed", "cause", "revision"),
    [
        ({"contents": Contents(data=("volume thesis",))}, "ProjectNotEmpty", ""),
        ({"contents": Contents(data=("volume thesis",)), "force": REVISION}, "ProjectNotEmpty", ""),
        ({"contents": Contents(uninspected=("nova",))}, "ServiceNotInspected", REVISION),
        ({"contents": Contents(uninspected=("nova",)), "force": "delete-other"}, "ServiceNotInspected", REVISION),
        ({"found": ENABLED, "failure": FAILURE}, "ProjectNotDisabled", REVISION),
    ],
)
def test_deletion_is_held(observed, cause, revision):
    held = held_deletion(state(**observed))

    assert (held.cause, held.revision) == (cause, revision)
    assert deletion_step(state(**observed)).message == held.message


def test_project_that_is_about_to_be_disabled_is_not_held():
    assert held_deletion(state(found=ENABLED)) is None


def test_force_deletes_a_project_that_could_not_be_inspected():
    assert deletion_step(state(contents=Contents(uninspected=("nova",)), force=REVISION)) == DeleteProject()


@pytest.mark.parametrize(
    "observed",
    [
        {"spec": {"deletionPolicy": "Retain"}},
        {"spec": {"mode": "Adopt"}, "found": ENABLED},
        {"found": ENABLED, "failure": FAILURE, "force": REVISION},
    ],
    ids=["Retain", "adopted", "forced while it cannot be disabled"],
)
def test_project_is_kept(observed):
    assert final_events(state(**observed)) == KEPT


@pytest.mark.parametrize("found", [ENABLED, DISABLED])
def test_event_says_whether_the_kept_project_is_disabled(found):
    (event,) = deletion_step(state(spec={"mode": "Adopt"}, found=found)).events

    assert event.message.endswith("disabled") != found.enabled


def test_deleted_project_reports_only_its_deletion():
    deleted = Event("Normal", "ProjectDeleted", "gone")

    assert final_events(state(found=None, events=(deleted,))) == [("Normal", "ProjectDeleted")]


@pytest.mark.parametrize("reason", [NO_KEYSTONE, NO_CREDENTIAL])
def test_project_without_its_keystone_is_abandoned(reason):
    assert final_events(state(unknown=Fault(reason, "gone"))) == [("Warning", "ProjectAbandoned")]
