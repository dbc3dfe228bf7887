"""Decision rules for a user.

Adopted users get no login link, because anyone who can read the Secret could then log in as them.
"""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from moorage.core.outcome import Done, Outcome, Stalled, Waiting
from moorage.core.timestamps import format_timestamp
from moorage.pocketid.lifecycle.claims import (
    claims_are_accepted,
    claims_are_exact,
    remove_undeclared_claims,
    set_claims,
)
from moorage.pocketid.lifecycle.deletion import (
    check_unrecorded_create,
    delete_external,
    finalize_if_absent,
    retain_by_instance,
)
from moorage.pocketid.lifecycle.managed_claims import MANAGED_CLAIMS
from moorage.pocketid.lifecycle.rules import (
    Decision,
    Rule,
    authorized,
    client_is_available,
    first_untried_plan,
    instance_is_ready,
    instance_is_selected,
    lookup_succeeded,
    no_conflict,
    outcome_of,
    record_binding,
    record_ownership,
    supported,
)
from moorage.pocketid.lifecycle.state import REFUSED_POLL, PatchStatus
from moorage.pocketid.rest.models import STATIC_KEY_OWNER, User, nfc
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.restrictions import RESTRICTION_KEPT
from moorage.pocketid.tenancy.authorization import deny_if_untrusted
from moorage.pocketid.types.references import ALLOW_WEAKER
from moorage.pocketid.types.user import ADOPT, Spec
from moorage.runtime.ownership import name_conflict_advice
from moorage.runtime.spec import Event, Finalized

from .authorization import denial_reason, is_namesake, weakened_settings
from .decide_keys import (
    clear_deleted_user_keys,
    create_keys,
    inherited_keys_are_recorded,
    prune_key_secrets,
    revoke_all_keys,
    revoke_promoted_user_keys,
    revoke_stray_keys,
    scopes_are_current,
    store_new_keys,
)
from .keys import encoded
from .retention import new_mark, without_marks
from .state import Create, CreateLink, LogOut, Plan, Update, UserState, WriteData

LINK_LIFE: Final = timedelta(minutes=60)
_REMOVALS: Final = (("disabled", True), ("isAdmin", False), ("emailVerified", False))


def decide(state: UserState) -> Plan | Outcome | Finalized:
    rules = _rules_for(state)
    result: Plan | Outcome | Finalized = first_untried_plan(rules, state)
    if isinstance(result, Outcome | Finalized) and state.is_logged_in:
        return LogOut()
    if isinstance(result, Done) and state.link_until is not None:
        return Done(after=min(state.resync, (state.link_until - state.now).total_seconds() + 1))
    return result


def _rules_for(state: UserState) -> tuple[Rule[UserState, Plan], ...]:
    if state.resource.metadata.deletion_timestamp:
        return DELETION
    if state.binding.withdrawn and _editable_user(state):
        return WITHDRAWN
    return RULES


def access_is_current_despite_secrets(state: UserState) -> Decision[Plan]:
    """Revoke keys and update a managed user even while a missing or foreign Secret stops the later rules."""
    if state.values is not None and not state.foreign:
        return None

    if state.owned is None or state.lookup_failure or reject_static_key_owner(state) or weakened_settings(state):
        return None
    if denial_reason(state):
        return revoke_promoted_user_keys(state)

    return revoke_undeclared_keys(state) or settings_are_current(state) or claims_are_exact(state)


def values_are_resolved(state: UserState) -> Decision[Plan]:
    return None if state.values else Waiting("ValueNotFound", state.fault, after=state.resync)


def reject_static_key_owner(state: UserState) -> Decision[Plan]:
    if STATIC_KEY_OWNER not in (state.resource.spec.user_id, state.found.id if state.found else None):
        return None
    return Stalled("ReconcileError", f"user {STATIC_KEY_OWNER} owns the API key of the operator; declare another one")


def secrets_are_ours(state: UserState) -> Decision[Plan]:
    if not state.foreign:
        return None
    names = ", ".join(state.foreign)
    return Waiting(
        "ForeignSecret",
        f"Secret {names} exists and does not belong to this resource. {name_conflict_advice('Secret', None)}",
        after=REFUSED_POLL,
    )


def adoption_is_requested(state: UserState) -> Decision[Plan]:
    """Leave a namesake alone. They would keep their passkeys, and get the access that the spec gives someone else."""
    if state.found is None or not is_namesake(state, state.found):
        return None
    message = (
        f"user {state.found.username!r} (id {state.found.id}) already has this username or email address. If that is"
        f' the same person, adopt the account with annotation {ADOPT}: "true". Otherwise choose another one'
    )
    return Waiting("AdoptionBlocked", message, after=state.resync)


def adoption_weakens_nothing(state: UserState) -> Decision[Plan]:
    """Leave an existing user untouched until the spec covers their disabled state and administrator role."""
    settings = weakened_settings(state)
    if not settings:
        return None
    message = (
        f"adoption would reset the existing user. To keep their settings, declare {'; '.join(settings)}."
        f' To accept the change, set annotation {ALLOW_WEAKER}: "true"'
    )
    return Waiting("AdoptionBlocked", message, after=state.resync)


def record_creation(state: UserState) -> Decision[Plan]:
    """Record the ID and the link's expiry before creating the user, so that a crash loses neither."""
    if state.found is not None or state.link_until is not None:
        return None
    end = format_timestamp(state.now + LINK_LIFE)
    return PatchStatus(
        (("createdUserID", state.desired_id), ("oneTimeLoginExpiresAt", end)), "the user is created next"
    )


def record_return(state: UserState) -> Decision[Plan]:
    """Record that Moorage created a retained user, before their mark is removed."""
    user = state.found if state.own_mark else None
    if user is None or state.resource.status.created_user_id == user.id:
        return None
    return PatchStatus((("createdUserID", user.id),), "the resource has returned")


def record_disabling(state: UserState) -> Decision[Plan]:
    """Forget `disabled: false` before the user is disabled, so that a revert enables them even after a crash."""
    if state.resource.spec.disabled and state.resource.status.stated_defaults:
        return PatchStatus((("statedDefaults", []),), "the user is disabled next")
    return None


def user_exists(state: UserState) -> Decision[Plan]:
    return Create(state.desired_id) if state.found is None else None


def settings_are_current(state: UserState) -> Decision[Plan]:
    user = state.found
    if user is None:
        return None
    wrong = tuple(name for name in drifted(state) if not _is_from_directory(user, name))
    return Update(user.id, wrong) if wrong else None


def access_is_removed(state: UserState) -> Decision[Plan]:
    """Disable or demote a user even if the server has refused another field of the update, such as the locale."""
    user = state.found
    if user is None or user.ldap_id:
        return None
    removals = tuple(name for name in drifted(state) if (name, state.managed[name]) in _REMOVALS)
    return Update(user.id, removals) if removals else None


def _is_from_directory(user: User, field: str) -> bool:
    return bool(user.ldap_id) and field != "locale"


def drifted(state: UserState) -> tuple[str, ...]:
    """Return the declared fields that differ on the server."""
    raw = state.found.raw if state.found else {}

    def differs(name: str) -> bool:
        held = raw.get(name)
        return bool((nfc(held) if isinstance(held, str) else held) != state.managed[name])

    return tuple(name for name in state.managed if differs(name))


def create_login_link(state: UserState) -> Decision[Plan]:
    if not state.resource.spec.login_code_on_create:
        return None

    user = state.found
    end = state.link_until
    if user is None or end is None or state.link is not None or user.id != state.desired_id or user.disabled:
        return None
    until = format_timestamp(end)
    if state.stored_link in encoded([("x", until)]).values() or end - state.now < timedelta(minutes=1):
        return None
    return CreateLink(user.id, until)


def data_is_written(state: UserState) -> Decision[Plan]:
    if state.found is None or ((state.data or {}).get("data") or {}) == state.desired_data()["data"]:
        return None
    return WriteData(state.link is not None)


def directory_agrees(state: UserState) -> Decision[Plan]:
    """Report drift on an LDAP user, for whom only claims and the locale can be written."""
    user = state.found
    if user is None:
        return None

    fields = ", ".join(name for name in drifted(state) if _is_from_directory(user, name))
    if not fields:
        return None
    message = f"the directory (LDAP) manages user {user.username!r}: change {fields} there, and here to match"
    return Waiting("ManagedByDirectory", message, after=REFUSED_POLL)


def verification_is_permitted(state: UserState) -> Decision[Plan]:
    if not state.resource.spec.email_verified or state.may_verify_email:
        return None
    if denial := deny_if_untrusted(state, "spec.emailVerified vouches for an email address"):
        return Waiting("NotPermitted", denial, after=state.resync)
    return Waiting("ValueNotFound", "spec.emailVerified needs the address in spec.email", after=state.resync)


def _newer_fields(spec: Spec) -> Iterator[tuple[str, Feature]]:
    for index, key in enumerate(spec.api_keys or ()):
        if key.scopes:
            yield f"spec.apiKeys[{index}].scopes", Feature.KEY_SCOPES


def report_kept_restrictions(state: UserState) -> Decision[Plan]:
    kept = state.consent.kept(state.restrictions)
    return Waiting(RESTRICTION_KEPT, state.consent.message(kept), after=state.resync) if kept else None


RULES: Final[tuple[Rule[UserState, Plan], ...]] = (
    instance_is_selected,
    instance_is_ready,
    client_is_available,
    access_is_current_despite_secrets,
    values_are_resolved,
    lookup_succeeded,
    no_conflict,
    reject_static_key_owner,
    revoke_promoted_user_keys,
    authorized(denial_reason),
    secrets_are_ours,
    adoption_is_requested,
    adoption_weakens_nothing,
    record_binding("userID", "oneTimeLoginExpiresAt", MANAGED_CLAIMS),
    clear_deleted_user_keys,
    record_creation,
    record_return,
    user_exists,
    record_ownership,
    inherited_keys_are_recorded,
    store_new_keys,
    revoke_stray_keys,
    record_disabling,
    settings_are_current,
    access_is_removed,
    claims_are_exact,
    create_login_link,
    data_is_written,
    prune_key_secrets,
    scopes_are_current,
    create_keys,
    supported(_newer_fields),
    directory_agrees,
    verification_is_permitted,
    claims_are_accepted,
    report_kept_restrictions,
)


def revoke_undeclared_keys(state: UserState) -> Decision[Plan]:
    """Skip the keys while a Secret is foreign, because a declared key would be mistaken for a stray one."""
    if any(secret.foreign for secret in state.key_secrets.values()):
        return None
    return revoke_stray_keys(state)


WITHDRAWN: Final[tuple[Rule[UserState, Plan], ...]] = (
    revoke_undeclared_keys,
    record_disabling,
    settings_are_current,
    remove_undeclared_claims,
    prune_key_secrets,
    instance_is_selected,
)
"""For a namespace that the instance no longer allows. These rules only remove access, and then report the refusal."""


def no_request_is_to_be_repeated(state: UserState) -> Decision[Plan]:
    """Repeat what Pocket-ID has not refused, because keys and the mark must be settled before the user is disabled."""
    transient = (failure for _, failure in state.failed if failure.after is None)
    return next((outcome_of("ReconcileError", failure) for failure in transient), None)


def user_was_read(state: UserState) -> Decision[Plan]:
    """Hold the deletion until the user can be disabled."""
    if not state.disables_on_deletion:
        return None
    return instance_is_ready(state) or client_is_available(state) or lookup_succeeded(state)


def _editable_user(state: UserState) -> User | None:
    if state.lookup_failure or reject_static_key_owner(state) or denial_reason(state):
        return None
    return state.owned


def mark_retained_user(state: UserState) -> Decision[Plan]:
    """Mark the user before disabling them, because afterwards it is unknown who did that."""
    user = _editable_user(state)
    if user is None or user.ldap_id or not state.disables_on_deletion or state.own_mark:
        return None
    return set_claims(state, (*without_marks(user.claims), new_mark(user, state.resource)))


def remove_access(state: UserState) -> Decision[Plan]:
    """Disable a retained user. One who is only released is disabled or demoted if a late request has undone that."""
    return settings_are_current(state) if state.retains and _editable_user(state) else None


def _retention_event(state: UserState) -> Event:
    subject = f"user {state.known_id}"
    if state.conflict:
        return Event("Normal", "Retained", f"{subject} belongs to {state.conflict}, and stays in Pocket-ID")
    if not state.disables_on_deletion:
        why = "deletionPolicy is Orphan" if state.abandons else "they were adopted"
        return Event("Normal", "Retained", f"{subject} stays in Pocket-ID with their access, because {why}")

    if state.owned is None:
        return Event("Normal", "Retained", f"{subject} is already gone from Pocket-ID")
    if not state.owned.disabled:
        why = denial_reason(state) or "this resource does not manage them"
        return Event("Warning", "LeftBehind", f"{subject} can still log in, so disable them in Pocket-ID: {why}")
    return Event("Normal", "Retained", f"{subject} is disabled, and keeps their data until this resource returns")


def retain_user(state: UserState) -> Decision[Plan]:
    """Keep the user, which is the default, and report keys that could not be revoked."""
    if not state.retains:
        return None
    events = [_retention_event(state)]
    if state.key_failure:
        which = ", ".join(sorted(state.live_keys)) or state.pending_mark
        message = f"API keys {which} remain; delete them manually: {state.key_failure.message}"
        events.append(Event("Warning", "LeftBehind", message))
    return Finalized((*state.events, *events))


DELETION: Final[tuple[Rule[UserState, Plan], ...]] = (
    check_unrecorded_create,
    finalize_if_absent,
    retain_by_instance,
    no_request_is_to_be_repeated,
    revoke_all_keys,
    user_was_read,
    mark_retained_user,
    remove_access,
    retain_user,
    delete_external,
)
