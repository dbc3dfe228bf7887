"""Choose the next step for a KeystoneProject.

Each condition has its own rules, so that neither a service nor a backend delays the others.
"""

from typing import Final

from moorage.core.outcome import Done, Failed, Outcome, Waiting
from moorage.keystone.types.project import KeystoneProject
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project
from moorage.runtime.rules import first_result
from moorage.runtime.spec import Finalized

from .decide_deletion import deletion_step
from .decide_roles import role_step
from .holds import NOT_DISABLED, first_class_takes_away
from .markers import TAGS_PER_PROJECT, Retention, marked_tags, marker_of, with_declared_tags
from .ownership import is_adopted, own_marker
from .retention import why_children_block
from .services.classes import ABOVE_CLASS, CLASS_REFUSED
from .services.decide import POLL, declared_keys, joined, quota_step, type_step
from .state import CreateProject, Plan, ProjectState, UpdateProject

type RuleResult = Plan | Outcome | None

HEALTHY_POLL: Final = 120.0
RECORDING: Final = Waiting("Provisioning", "the next step waits until the status records it", after=0.0, keep=True)


def decide(state: ProjectState) -> Plan | Outcome | Finalized:
    if state.terminating:
        return deletion_step(state)

    results = [
        result for result in (project_step(state), role_step(state), *service_steps(state)) if result is not None
    ]
    outcomes = [result for result in results if isinstance(result, Outcome)]
    plan = next((result for result in results if not isinstance(result, Outcome)), None)
    return plan or min(outcomes, key=_delay, default=Done(after=HEALTHY_POLL))


def _delay(outcome: Outcome) -> float:
    """A stalled project waits longest, and a failure is retried first."""
    if isinstance(outcome, Waiting | Done):
        return HEALTHY_POLL if outcome.after is None else outcome.after
    return 0.0 if isinstance(outcome, Failed) else HEALTHY_POLL


def attribute_changes(state: ProjectState, project: Project) -> dict[str, object]:
    """Return the attributes to write, other than the name. Only a written `enabled`, or a restored file, enables."""
    resource = state.resource
    spec = resource.spec
    earlier = marker_of(project)
    marker = own_marker(resource, state.claimant, earlier)
    is_restored = earlier is not None and (earlier.owner, earlier.retention) == (marker.owner, Retention.ENABLED)
    enabled = (project.enabled or is_restored) if spec.enabled is None else spec.enabled

    changes: dict[str, object] = {}
    is_blocked = _has_disabled_parent(state) if enabled else bool(state.enabled_children)
    if enabled != project.enabled and not is_blocked:
        changes["enabled"] = enabled
    if spec.description not in (None, project.description):
        changes["description"] = spec.description

    tags = _desired_tags(state, project)
    if set(tags) != set(project.tags) and len(tags) <= TAGS_PER_PROJECT:
        changes["tags"] = tags
    return changes


def _desired_tags(state: ProjectState, project: Project) -> list[str]:
    resource = state.resource
    tags = with_declared_tags(project.tags, resource)
    if is_adopted(resource, project):
        return tags
    return marked_tags(tags, own_marker(resource, state.claimant, marker_of(project)))


def _has_disabled_parent(state: ProjectState) -> bool:
    return state.parent is not None and not state.parent.enabled


def has_declared_name(resource: KeystoneProject, project: Project) -> bool:
    """A resource's own name is in lower case, so it does not ask an adopted project to change its spelling."""
    if resource.spec.name is None and is_adopted(resource, project):
        return folded(project.name) == folded(resource.project_name)
    return project.name == resource.project_name


def keystone_responds(state: ProjectState) -> RuleResult:
    if state.unknown is None:
        return None
    return Waiting(state.unknown.reason, state.unknown.message, after=POLL / 2, keep=state.unknown.pending)


def last_write_worked(state: ProjectState) -> RuleResult:
    return state.failure


def project_is_ours(state: ProjectState) -> RuleResult:
    return state.refusal


def project_exists(state: ProjectState) -> RuleResult:
    resource = state.resource
    spec = resource.spec
    if state.found is not None:
        return None

    if not state.domain_id:
        why = f"domain {spec.domain_name!r} does not exist. Correct spec.domainName, or declare its backend"
        return Waiting("DomainNotFound", why, after=POLL)
    if resource.status.adopted:
        why = (
            f"the adopted {state.label} (id {resource.status.project_id}) was deleted. To adopt or create another,"
            " delete this resource, and apply it again"
        )
        return Waiting("ProjectNotFound", why, after=POLL)
    if spec.mode == "Adopt":
        why = f"{state.label} does not exist, and an adopted project is never created. Correct spec.name"
        return Waiting("ProjectNotFound", why, after=POLL)

    if state.parent_fault:
        return state.parent_fault
    if spec.users and not (resource.applied.is_new or resource.status.project_id):
        return RECORDING  # or else a crash after the creation would look like a lost status

    fields = {"name": resource.project_name, "domain_id": state.domain_id, "enabled": spec.enabled is not False}
    description = {} if spec.description is None else {"description": spec.description}
    parent = {"parent_id": state.parent.id} if state.parent else {}
    tags = marked_tags(with_declared_tags((), resource), own_marker(resource, state.claimant, None))
    return CreateProject(fields | description | parent | {"tags": tags})


def attributes_are_current(state: ProjectState) -> RuleResult:
    assert state.found is not None
    changes = attribute_changes(state, state.found)
    return UpdateProject(changes) if changes else None


def name_is_current(state: ProjectState) -> RuleResult:
    """Rename in a request of its own, so that a name that is taken delays no suspension."""
    assert state.found is not None
    if has_declared_name(state.resource, state.found):
        return None
    if other := state.namesake:
        why = f"{state.label} cannot be renamed, because project {other.name!r} (id {other.id}) has that name"
        return Waiting("NameTaken", f"{why}. Change spec.name", after=POLL)
    return UpdateProject({"name": state.resource.project_name})


def suspension_is_possible(state: ProjectState) -> RuleResult:
    return Waiting(NOT_DISABLED, why_children_block(state), after=POLL) if state.enabled_children else None


def tags_fit(state: ProjectState) -> RuleResult:
    assert state.found is not None
    if len(_desired_tags(state, state.found)) <= TAGS_PER_PROJECT:
        return None

    why = f"spec.tags: Keystone allows {TAGS_PER_PROJECT} tags, and {state.label} has others. Remove some"
    return Waiting("TooManyTags", why, after=POLL)


def parent_is_as_declared(state: ProjectState) -> RuleResult:
    return state.parent_fault


def project_is_usable(state: ProjectState) -> RuleResult:
    assert state.found is not None
    if state.found.enabled or state.resource.spec.enabled is False:
        return None

    if state.parent and not state.parent.enabled:
        why = f"{state.label} cannot be enabled while its parent {state.parent.name!r} is disabled"
        return Waiting("ParentDisabled", why, after=POLL)

    why = f"{state.label} is disabled. Set spec.enabled to true to enable it, or to false to keep it suspended"
    return Waiting("ProjectDisabled", why, after=HEALTHY_POLL)


PROJECT_RULES: Final = (
    keystone_responds,
    last_write_worked,
    project_is_ours,
    project_exists,
    attributes_are_current,
    name_is_current,
    suspension_is_possible,
    project_is_usable,
    tags_fit,
    parent_is_as_declared,
)


def project_step(state: ProjectState) -> RuleResult:
    return first_result(PROJECT_RULES, state)


def uses_services(resource: KeystoneProject) -> bool:
    applied = resource.applied
    return bool(declared_keys(resource) or resource.spec.volume_types or applied.quotas or applied.volume_types)


def is_recorded(state: ProjectState) -> bool:
    """Whether the status lists all that is about to be written, so that a removal after a crash still undoes it."""
    resource = state.resource
    applied = resource.applied
    has_project = state.found is not None and state.found.id == resource.status.project_id
    has_types = set(resource.spec.volume_types or ()) <= set(applied.volume_types or ())
    return has_project and has_types and declared_keys(resource) <= set(applied.quotas or ())


def service_steps(state: ProjectState) -> tuple[RuleResult, RuleResult]:
    """Return the next steps for the quotas, and for the volume types."""
    if refusal := state.classed.refusal:
        return Waiting(CLASS_REFUSED, f"{refusal}. The limits stay as they are", after=HEALTHY_POLL), None
    if held := first_class_takes_away(state):
        return Waiting(held.cause, held.message, after=HEALTHY_POLL), None

    quotas, types = _steps_within_class(state)
    excess = joined(tuple(Waiting(ABOVE_CLASS, str(item), after=HEALTHY_POLL) for item in state.classed.excess))
    return quotas or excess, types


def _steps_within_class(state: ProjectState) -> tuple[RuleResult, RuleResult]:
    services = state.services
    if services is not None and state.is_entering_class:
        faults = joined(tuple(fault.obstacle for fault in (*services.quota_faults, *services.type_faults)))
        return faults or RECORDING, None
    if services is not None:
        return quota_step(state.resource, services), type_step(state.resource, services)

    if state.skips_services or not (state.found and uses_services(state.resource)):
        return None, None

    waiting = keystone_responds(state) or RECORDING  # the catalog is Keystone's
    return waiting, waiting
