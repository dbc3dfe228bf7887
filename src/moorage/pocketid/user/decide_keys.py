"""The policy of a user's API keys: one that we made is in its Secret, or it is deleted.

Enters: a snapshot. Leaves: a plan, an outcome, or None for "go on". Pure. A key is ours by its id, or by a mark that stood in the status before it
was made; never by its name. Only a login as the user reaches keys, and nobody is enabled for that. Source: spec/pocketid.md 2.4, 4.7; ADR 0019.
"""

from __future__ import annotations

from moorage.pocketid.powers import birthmark_of
from moorage.pocketid.sibling import Answer, Record, instance_is_ready, outcome_of, server_can_be_asked

from .keys import place
from .powers import overreach
from .seen import DropKey, FindKeys, MakeKey, Seen, WriteKeys


def _revoking(seen: Seen, ids: frozenset[str]) -> list[FindKeys | DropKey]:
    """The plans that end these keys, and that find those of which no id is known."""
    user = str(seen.known)
    finding = [FindKeys(user, seen.sought)] if seen.sought else []
    return [*(DropKey(user, id) for id in sorted(ids)), *finding]


def keys_of_an_administrator_go(seen: Seen) -> Answer:
    """Made for an ordinary person of a namespace that is not trusted, they would open the whole server since that person was promoted."""
    user = seen.had
    if user is None or not user.is_admin or not overreach(seen):
        return None
    emptying = [
        WriteKeys(name, ())
        for name, shelf in sorted(seen.shelves.items())
        if shelf.user == user.id and not shelf.inherited
    ]
    return next(iter([*_revoking(seen, seen.live_keys), *emptying]), None)


def keys_of_a_lost_user_go(seen: Seen) -> Answer:
    """They went with the user; a Secret that still holds one would be taken for good, so the user waits for that."""
    if seen.found is not None or not seen.lost:
        return None
    emptying = (WriteKeys(name, ()) for name, shelf in sorted(seen.shelves.items()) if shelf.exists)
    return _nothing_went_wrong(seen) or next(emptying, None)


def made_keys_are_kept(seen: Seen) -> Answer:
    """At once: a token is seen once."""
    for key in seen.resource.spec.api_keys or ():
        if key.name in seen.made:
            return WriteKeys(place(seen.resource, key)[0], (key.name, seen.made[key.name].key.id))
    return None


def inherited_keys_are_recorded(seen: Seen) -> Answer:
    """Record inherited keys on their Secret. From then on they are renewed and revoked like any other."""
    names = (name for name, shelf in sorted(seen.shelves.items()) if shelf.inherited)
    return next((WriteKeys(name, ("inherited",)) for name in names), None)


def stray_keys_go(seen: Seen) -> Answer:
    """Before the user is disabled, which a failure here does not hold up: `keys_are_made` tells of it."""
    if seen.had is None or seen.had.disabled or any(trouble.stops for _, trouble in seen.failed):
        return None
    failed = [plan for plan, _ in seen.failed]
    return next((plan for plan in _revoking(seen, seen.stray_keys) if plan not in failed), None)


def secrets_are_tidy(seen: Seen) -> Answer:
    """They tell no more of keys that were replaced, or are declared no more."""
    if seen.had is None:
        return None
    declared = {key.name: place(seen.resource, key) for key in seen.resource.spec.api_keys or ()}
    for name, shelf in sorted(seen.shelves.items()):
        for held in shelf.held:
            if declared.get(held.name) != (name, held.entry) or seen.dropped.intersection(held.former):
                return WriteKeys(name, (held.id, *held.former))
    return None


def keys_are_made(seen: Seen) -> Answer:
    """One after the other, their mark written down first; none after a trouble with keys, so that they never pile up."""
    if seen.key_trouble or seen.had is None or seen.had.disabled or not seen.due_keys:
        return _nothing_went_wrong(seen)
    if seen.resource.status.pending_api_key_mark:
        return MakeKey(seen.had.id, seen.due_keys[0].name)
    meta = seen.resource.metadata
    mark = birthmark_of(f"{meta.uid}/{meta.resource_version}")
    return Record((("pendingAPIKeyMark", f"(moorage {mark})"),), "the mark of the keys that are made next")


def _nothing_went_wrong(seen: Seen) -> Answer:
    return outcome_of("ReconcileError", seen.key_trouble) if seen.key_trouble else None


def keys_go(seen: Seen) -> Answer:
    """With the resource, also of a user that stays: their Secrets go, and nobody would know of them. What is refused is left."""
    refused = [plan for plan, trouble in seen.failed if not trouble.stops]
    left = [plan for plan in _revoking(seen, seen.live_keys) if plan not in refused]
    if not left:
        return None
    return instance_is_ready(seen) or server_can_be_asked(seen) or left[0]
