"""The policy of a user's API keys: one that we made is in its Secret, or it is deleted.

Enters: a snapshot. Leaves: a plan, an outcome, or None for "go on". Pure. A key is ours by its id, or by a mark that stood in the status before it
was made; never by its name. Only a login as the user reaches keys, and nobody is enabled for that. Source: spec/pocketid.md 2.4, 4.7; ADR 0019.
"""

from __future__ import annotations

from moorage.pocketid.lifecycle.rules import Answer, instance_is_ready, outcome_of, server_can_be_asked
from moorage.pocketid.lifecycle.state import Record
from moorage.pocketid.tenancy.authorization import birthmark_of

from .authorization import overreach
from .keys import place
from .state import DropKey, FindKeys, MakeKey, UserState, WriteKeys


def _revoking(state: UserState, ids: frozenset[str]) -> list[FindKeys | DropKey]:
    """The plans that end these keys, and that find those of which no id is known."""
    user = str(state.known)
    finding = [FindKeys(user, state.sought)] if state.sought else []
    return [*(DropKey(user, id) for id in sorted(ids)), *finding]


def keys_of_an_administrator_go(state: UserState) -> Answer:
    """Made for an ordinary person of a namespace that is not trusted, they would open the whole server since that person was promoted."""
    user = state.had
    if user is None or not user.is_admin or not overreach(state):
        return None
    emptying = [
        WriteKeys(name, ())
        for name, shelf in sorted(state.shelves.items())
        if shelf.user == user.id and not shelf.inherited
    ]
    return next(iter([*_revoking(state, state.live_keys), *emptying]), None)


def keys_of_a_lost_user_go(state: UserState) -> Answer:
    """They went with the user; a Secret that still holds one would be taken for good, so the user waits for that."""
    if state.found is not None or not state.lost:
        return None
    emptying = (WriteKeys(name, ()) for name, shelf in sorted(state.shelves.items()) if shelf.exists)
    return _nothing_went_wrong(state) or next(emptying, None)


def made_keys_are_kept(state: UserState) -> Answer:
    """At once: a token is seen once."""
    for key in state.resource.spec.api_keys or ():
        if key.name in state.made:
            return WriteKeys(place(state.resource, key)[0], (key.name, state.made[key.name].key.id))
    return None


def inherited_keys_are_recorded(state: UserState) -> Answer:
    """Record inherited keys on their Secret. From then on they are renewed and revoked like any other."""
    names = (name for name, shelf in sorted(state.shelves.items()) if shelf.inherited)
    return next((WriteKeys(name, ("inherited",)) for name in names), None)


def stray_keys_go(state: UserState) -> Answer:
    """Before the user is disabled, which a failure here does not hold up: `keys_are_made` tells of it."""
    if state.had is None or state.had.disabled or any(trouble.stops for _, trouble in state.failed):
        return None
    failed = [plan for plan, _ in state.failed]
    return next((plan for plan in _revoking(state, state.stray_keys) if plan not in failed), None)


def secrets_are_tidy(state: UserState) -> Answer:
    """They tell no more of keys that were replaced, or are declared no more."""
    if state.had is None:
        return None
    declared = {key.name: place(state.resource, key) for key in state.resource.spec.api_keys or ()}
    for name, shelf in sorted(state.shelves.items()):
        for held in shelf.held:
            if declared.get(held.name) != (name, held.entry) or state.dropped.intersection(held.former):
                return WriteKeys(name, (held.id, *held.former))
    return None


def keys_are_made(state: UserState) -> Answer:
    """One after the other, their mark written down first; none after a trouble with keys, so that they never pile up."""
    if state.key_trouble or state.had is None or state.had.disabled or not state.due_keys:
        return _nothing_went_wrong(state)
    if state.resource.status.pending_api_key_mark:
        return MakeKey(state.had.id, state.due_keys[0].name)
    meta = state.resource.metadata
    mark = birthmark_of(f"{meta.uid}/{meta.resource_version}")
    return Record((("pendingAPIKeyMark", f"(moorage {mark})"),), "the mark of the keys that are made next")


def _nothing_went_wrong(state: UserState) -> Answer:
    return outcome_of("ReconcileError", state.key_trouble) if state.key_trouble else None


def keys_go(state: UserState) -> Answer:
    """With the resource, also of a user that stays: their Secrets go, and nobody would know of them. What is refused is left."""
    refused = [plan for plan, trouble in state.failed if not trouble.stops]
    left = [plan for plan in _revoking(state, state.live_keys) if plan not in refused]
    if not left:
        return None
    return instance_is_ready(state) or server_can_be_asked(state) or left[0]
