"""The steps that directory and single sign-on logins have in common."""

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.core.health import Verdict
from moorage.keystone.backend_settings.causes import ID_CHANGE_FORCED
from moorage.keystone.types.backend import READY, KeystoneIdentityBackend

from .facts import Access, Assignment, Facts
from .sign_on.facts import SignOnFacts
from .steps import Reason, Step, failed, passed, unknown, warning

_SHOWN: Final = 5
SEE_PLAN: Final = "See `moorage plan` with these manifests and their --state"

_ENABLE_PROJECT: Final = "Enable it. If its KeystoneProject was removed, restore that file instead"


def is_failing(backend: KeystoneIdentityBackend) -> bool:
    health = backend.status.health
    return health is not None and Verdict(health.verdict) is Verdict.FAILING


def backend_steps(
    backend: KeystoneIdentityBackend, *, has_newer_facts: bool = False, has_daemon: bool = True
) -> Iterator[Step]:
    """Yield a step if the backend is failing or is not Ready.

    With `has_newer_facts`, the later steps are more precise than a failing verdict, which is then only a warning.
    """
    health = backend.status.health
    if health and health.reason == ID_CHANGE_FORCED:
        fix = "Check whether the login gets 409"
        yield unknown("backend", Reason.ID_CHANGE_FORCED, health.message or "", fix)

    if not has_daemon:
        yield from _last_apply(backend)
        return

    if health and is_failing(backend):
        message = f"the backend's health is Failing: {health.reason}: {health.message}"
        outcome = warning if has_newer_facts else failed
        yield outcome("backend", Reason.BACKEND_FAILING, message, f"See `{health.next_command}`")
        return

    ready = next((item for item in backend.status.conditions if item.type == READY), None)
    if ready is None or ready.status != "True":
        message = "the backend is not Ready, so Keystone may have other settings than those checked here"
        if held := backend.status.held_change:
            message += f". A change is held back: {held.message}"
        yield warning("backend", Reason.BACKEND_NOT_READY, message, _see_tree(backend))


def _last_apply(backend: KeystoneIdentityBackend) -> Iterator[Step]:
    """Yield a warning if the last apply is outdated, did not finish or found a failure.

    The state may be weeks old, so it only causes warnings. Without a state, the backend has no status.
    """
    status = backend.status
    ready = next((item for item in status.conditions if item.type == READY), None)
    if ready is None:
        return

    if status.observed_generation != backend.metadata.generation:
        yield warning("backend", Reason.MANIFEST_DIFFERS, "the manifest has changed since the last apply", SEE_PLAN)
    elif ready.status != "True":
        yield warning("backend", Reason.BACKEND_NOT_READY, f"the last apply did not finish: {ready.message}", SEE_PLAN)
    elif status.health and is_failing(backend):
        yield warning("backend", Reason.BACKEND_FAILING, f"the last apply found: {status.health.message}", SEE_PLAN)


def see_status(facts: Facts | SignOnFacts) -> str:
    return _see_tree(facts.backend) if facts.has_daemon else SEE_PLAN


def _see_tree(backend: KeystoneIdentityBackend) -> str:
    meta = backend.metadata
    return f"See `moorage tree KeystoneIdentityBackend {meta.name} -n {meta.namespace}`"


def project_problem(project: str, access: Access) -> Step | None:
    if not project or any(item.enabled for item in access.projects):
        return None
    if access.projects:
        return failed("roles", Reason.PROJECT_DISABLED, f'the project "{project}" is disabled', _ENABLE_PROJECT)

    message = f'no domain has a project "{project}"'
    return failed("roles", Reason.PROJECT_NOT_FOUND, message, "Check the spelling, or create the project")


def roles_step(project: str, access: Access) -> Step:
    if roles := [item for item in access.assignments if counts(item, project, access)]:
        return passed("roles", _describe(roles))

    message = f"neither the user nor their groups have a role{on_project(project)}"
    if access.assignments:
        message += f". They have {_describe(access.assignments)}"

    fix = "Give one of the user's groups a role in spec.groups, either of a KeystoneProject or of the backend"
    return failed("roles", Reason.NO_ROLE, message, fix)


def counts(assignment: Assignment, project: str, access: Access) -> bool:
    return not project or any(item.enabled and item.id == assignment.project_id for item in access.projects)


def _describe(assignments: Iterable[Assignment]) -> str:
    roles: dict[str, list[str]] = {}
    for item in assignments:
        roles.setdefault(f"{item.scope} ({item.source})", []).append(item.role)
    return some((f"{some(names)} on {scope}" for scope, names in roles.items()), "; ")


def on_project(project: str) -> str:
    return f' on the project "{project}"' if project else ""


def some(names: Iterable[str], separator: str = ", ") -> str:
    ordered = sorted(set(names))
    more = f" and {len(ordered) - _SHOWN} more" if len(ordered) > _SHOWN else ""
    return separator.join(ordered[:_SHOWN]) + more
