"""Decision rules for API keys: every managed key is either in its Secret or revoked (ADR 0019).

Ownership comes from a recorded ID or marker, never a name. Managing keys requires logging in as the user, and a
disabled user is never enabled for that.
"""

from moorage.pocketid.lifecycle.rules import Decision, client_is_available, instance_is_ready, outcome_of
from moorage.pocketid.lifecycle.state import PatchStatus
from moorage.pocketid.tenancy.authorization import marker_for_uid
from moorage.pocketid.types.user import token_location

from .authorization import denial_reason
from .keys import declared_scopes
from .state import CreateKey, DeleteKey, FindKeys, Plan, SetScopes, UserState, WriteKeys


def _revoking(state: UserState, ids: frozenset[str]) -> list[FindKeys | DeleteKey]:
    """Plan to delete these keys and to find any whose IDs were not recorded."""
    user = str(state.known_id)
    finding = [FindKeys(user, state.pending_mark)] if state.pending_mark else []
    return [*(DeleteKey(user, id) for id in sorted(ids)), *finding]


def revoke_promoted_user_keys(state: UserState) -> Decision[Plan]:
    """Revoke an untrusted namespace's keys once their user becomes an administrator."""
    user = state.owned
    if user is None or not user.is_admin or not denial_reason(state):
        return None
    emptying = [
        WriteKeys(name, ())
        for name, key_secret in sorted(state.key_secrets.items())
        if key_secret.user == user.id and not key_secret.inherited
    ]
    return next(iter([*_revoking(state, state.live_keys), *emptying]), None)


def clear_deleted_user_keys(state: UserState) -> Decision[Plan]:
    """Clear the Secrets before recreating a user, or their dead tokens would be treated as valid."""
    if state.found is not None or not state.lost:
        return None
    emptying = (WriteKeys(name, ()) for name, key_secret in sorted(state.key_secrets.items()) if key_secret.exists)
    return _key_failure_outcome(state) or next(emptying, None)


def store_new_keys(state: UserState) -> Decision[Plan]:
    """Store tokens immediately, because the server returns them only once."""
    for key in state.resource.spec.api_keys or ():
        if key.name in state.created_keys:
            return WriteKeys(token_location(state.resource, key)[0], (key.name, state.created_keys[key.name].key.id))
    return None


def inherited_keys_are_recorded(state: UserState) -> Decision[Plan]:
    """Record inherited keys on their Secret. From then on they are renewed and revoked like any other."""
    names = (name for name, key_secret in sorted(state.key_secrets.items()) if key_secret.inherited)
    return next((WriteKeys(name, ("inherited",)) for name in names), None)


def revoke_stray_keys(state: UserState) -> Decision[Plan]:
    """Revoke before the user is disabled. A failure does not delay disabling; `create_keys` reports it."""
    if state.owned is None or state.owned.disabled or any(failure.stops for _, failure in state.failed):
        return None
    failed = [plan for plan, _ in state.failed]
    return next((plan for plan in _revoking(state, state.stray_keys) if plan not in failed), None)


def prune_key_secrets(state: UserState) -> Decision[Plan]:
    if state.owned is None:
        return None
    declared = {key.name: token_location(state.resource, key) for key in state.resource.spec.api_keys or ()}
    for name, key_secret in sorted(state.key_secrets.items()):
        for held in key_secret.held:
            if declared.get(held.name) != (name, held.entry) or state.dropped.intersection(held.former):
                return WriteKeys(name, (held.id, *held.former))
    return None


def scopes_are_current(state: UserState) -> Decision[Plan]:
    """Change a key's scopes in place, and then record them on its Secret, so that a resync needs no login."""
    user = state.owned
    if user is None or user.disabled:
        return None

    refused = [plan for plan, _ in state.failed]
    for key in state.writable_keys:
        held = state.held(key)
        if held is None or not key.scopes or held.scopes == declared_scopes(key):
            continue
        if held.id in state.new_scopes:
            return WriteKeys(token_location(state.resource, key)[0], (held.id, "scopes"))
        if (plan := SetScopes(user.id, held.id, declared_scopes(key))) not in refused:
            return plan
    return None


def create_keys(state: UserState) -> Decision[Plan]:
    """Record the marker, then create keys one at a time. Stop after any key failure, so that keys never accumulate."""
    if state.key_failure or state.owned is None or state.owned.disabled or not state.due_keys:
        return _key_failure_outcome(state)
    if state.resource.status.pending_api_key_mark:
        return CreateKey(state.owned.id, state.due_keys[0].name)
    meta = state.resource.metadata
    mark = marker_for_uid(f"{meta.uid}/{meta.resource_version}")
    return PatchStatus((("pendingAPIKeyMark", f"(moorage {mark})"),), "marker for the keys about to be created")


def _key_failure_outcome(state: UserState) -> Decision[Plan]:
    return outcome_of("ReconcileError", state.key_failure) if state.key_failure else None


def revoke_all_keys(state: UserState) -> Decision[Plan]:
    """Revoke keys even if the user is retained, since their Secrets are deleted. Refused deletions are skipped."""
    if state.was_disabled_by_deletion:
        return None  # an earlier reconcile revoked them, while it could still log in as the user

    refused = [plan for plan, failure in state.failed if not failure.stops]
    left = [plan for plan in _revoking(state, state.live_keys) if plan not in refused]
    if not left:
        return None
    return instance_is_ready(state) or client_is_available(state) or left[0]
