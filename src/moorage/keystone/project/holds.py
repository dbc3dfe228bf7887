"""Every reason for which a KeystoneProject holds back its deletion, a change of roles or its first quota class."""

from typing import Final

from moorage.core import holds
from moorage.core.digest import json_digest
from moorage.core.edits import FORCE_ROLLOUT, HeldChange
from moorage.core.listing import join_limited
from moorage.keystone.backend_settings.causes import REVOKES_ROLES
from moorage.keystone.connection.reference import NO_CREDENTIAL

from .members import Standing
from .membership.state import digest_of
from .retention import retention_changes, why_children_block
from .state import ProjectState

NOT_EMPTY: Final = "ProjectNotEmpty"
NOT_INSPECTED: Final = "ServiceNotInspected"
NOT_DISABLED: Final = "ProjectNotDisabled"
STILL_DECLARED: Final = "RoleStillDeclared"
CLASS_TAKES_AWAY: Final = "QuotaClassTakesAway"
ROLE_WITHHELD: Final = "RoleWithheld"
UNDECLARED_ROLE: Final = "UndeclaredRole"
_SHOWN: Final = 40
"""Even long names then fit into a condition's message."""
KEEP_IT: Final = "To keep it instead, set spec.deletionPolicy to Retain"
_IF_FORCED: Final = "A force leaves the project enabled, with the roles that users have directly or on its children"


def project_has_data(state: ProjectState) -> HeldChange | None:
    if not state.contents or not state.contents.data:
        return None

    why = f"{state.label} is disabled, and is deleted once it has no {', '.join(state.contents.data)}. {KEEP_IT}"
    return HeldChange(NOT_EMPTY, "", why)


def backend_declares_removed_role(state: ProjectState) -> HeldChange | None:
    """Report the roles that a backend still gives. A force accepts that they have moved there."""
    remaining = state.roles_with(Standing.DECLARED_BY_BACKEND)
    if not remaining:
        return None

    revision = f"moved-{json_digest([item.role for item in remaining])[:8]}"
    lines = join_limited([f"{item.role} in {item.line}" for item in remaining], 3)
    message = (
        f"the access has not ended, because a backend also declares {lines}. Remove it there too."
        " If this change is forced, the group keeps that role"
    )
    return HeldChange(STILL_DECLARED, revision, message)


def user_lost_role(state: ProjectState) -> HeldChange | None:
    """Object to granting a user a role that someone may have revoked. A force confirms it once."""
    withheld = state.membership.direct.withheld if state.membership else []
    if not withheld:
        return None

    confirmations = sorted((digest_of(item.grant), item.record.confirmations or 0) for item in withheld if item.grant)
    lines = join_limited([f"{item.role} in {item.role.path}" for item in withheld], _SHOWN)
    message = (
        f"Keystone lacks {lines}. It was revoked outside Moorage, or the project is older than this resource, so it is"
        " not granted until you confirm it. If the user has left, delete the entry"
    )
    return HeldChange(ROLE_WITHHELD, f"confirm-{json_digest(confirmations)[:8]}", message)


def ownership_revokes_roles(state: ProjectState) -> HeldChange | None:
    membership = state.membership
    if membership is None or not state.claims_all_roles or membership.owns_all or not membership.revocable:
        return None

    revision = f"ownership-{json_digest(sorted(digest_of(item.grant) for item in membership.revocable))[:8]}"
    message = (
        f"roleOwnership All is not in effect yet, because it would revoke {join_limited(membership.revocable, _SHOWN)}."
        " Declare these, or revoke them"
    )
    return HeldChange(REVOKES_ROLES, revision, message, ("spec.roleOwnership",))


def role_is_in_no_file(state: ProjectState) -> HeldChange | None:
    """Report the roles that have appeared since the first comparison. A force accepts them."""
    membership = state.membership
    if membership is None or state.terminating:
        return None

    drift = [item for item in membership.drift if item.spared or not membership.owns_all]
    if not drift:
        return None

    revision = f"accept-{json_digest(sorted(digest_of(item.grant) for item in drift))[:8]}"
    message = (
        f"no file gives {join_limited(drift, _SHOWN)} on {state.label}. Revoke each, as with"
        f" `{drift[0].grant.removal_command}`, or declare it if a file may. A force accepts them, and they stay"
    )
    return HeldChange(UNDECLARED_ROLE, revision, message)


def first_class_takes_away(state: ProjectState) -> HeldChange | None:
    if not state.class_reductions:
        return None

    revision = state.classed.revision
    message = (
        f"class {state.classed.name!r} would {join_limited(state.class_reductions, 6)}, so nothing changes yet."
        f" Give the project a class that has as much. To accept this for every project, annotate"
        f" {state.resource.spec.keystone_ref.label} with {FORCE_ROLLOUT}={revision}"
    )
    return HeldChange(CLASS_TAKES_AWAY, revision, message)


def project_cannot_be_disabled(state: ProjectState) -> HeldChange | None:
    why = _why_not_closed(state) if state.terminating else ""
    return HeldChange(NOT_DISABLED, _deletion_revision(state), f"{why}. {_IF_FORCED}") if why else None


def service_cannot_be_inspected(state: ProjectState) -> HeldChange | None:
    if not state.contents or not state.contents.uninspected:
        return None

    why = f"{state.label} is disabled, and may have data in {join_limited(state.contents.uninspected, 4)}. {KEEP_IT}"
    return HeldChange(NOT_INSPECTED, _deletion_revision(state), why)


ROLE_CHECKS: Final[holds.Checks[ProjectState]] = (
    # Access that should not exist is reported before access that is missing.
    backend_declares_removed_role,
    ownership_revokes_roles,  # before the next, because its force revokes those roles
    role_is_in_no_file,
    user_lost_role,
)
CHECKS: Final[holds.Checks[ProjectState]] = (
    project_has_data,  # first, because known data can never be forced
    *ROLE_CHECKS,
    first_class_takes_away,
    # One force covers both of these, so the access is reported before the data that may not exist.
    project_cannot_be_disabled,
    service_cannot_be_inspected,
)


def held_change(state: ProjectState) -> HeldChange | None:
    return holds.first_hold(CHECKS, state, state.resource.metadata.annotations)


def _deletion_revision(state: ProjectState) -> str:
    return f"delete-{state.resource.metadata.uid[:8]}"


def _why_not_closed(state: ProjectState) -> str:
    if state.unknown is not None:
        lacks_credential = state.unknown.reason == NO_CREDENTIAL and state.resource.spec.keystone_ref.is_external
        return f"the access to {state.label} cannot be ended: {state.unknown.message}" if lacks_credential else ""
    if state.enabled_children:
        return why_children_block(state)
    if state.failure is not None and retention_changes(state):
        return f"{state.label} cannot be disabled: {state.failure.message}"
    return ""
