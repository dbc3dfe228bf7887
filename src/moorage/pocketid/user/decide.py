"""The policy of a user, read from top to bottom: each rule answers with a plan, an outcome, or None for "go on".

Enters: a snapshot. Leaves: the next plan, or what the pass came to. Pure. A login link is made for a user that we made ourselves, never for
one that was adopted: it would let in whoever reads the Secret. Source: spec/pocketid.md 2.4, 4.7.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from moorage.core.outcome import Done, Outcome, Stalled, Waiting
from moorage.pocketid.references import ALLOW_WEAKER
from moorage.pocketid.rest_types import STATIC_KEY_OWNER, nfc
from moorage.pocketid.sibling import (
    REFUSED_POLL,
    Answer,
    Record,
    Rule,
    bound_first,
    first_answer,
    instance_is_ready,
    instance_is_selected,
    it_is_taken,
    look_worked,
    nobody_else_has_it,
    server_can_be_asked,
)
from moorage.pocketid.sibling_deletion import (
    instance_leaves_it,
    nothing_is_left_there,
    what_was_begun_is_known,
)
from moorage.runtime.room import Event, Released

from .adoption import weakened_settings
from .decide_keys import (
    inherited_keys_are_recorded,
    keys_are_made,
    keys_go,
    keys_of_a_lost_user_go,
    keys_of_an_administrator_go,
    made_keys_are_kept,
    secrets_are_tidy,
    stray_keys_go,
)
from .keys import encoded
from .powers import overreach
from .seen import Create, Delete, MakeLink, Plan, Seen, SetClaims, Update, WriteData
from .types import DELETE

LINK_LIFE: Final = timedelta(minutes=60)


def decide(seen: Seen) -> Plan | Outcome | Released:
    """The next plan, or what the pass came to."""
    rules = DELETION if seen.resource.metadata.deletion_timestamp else RULES
    answer: Plan | Outcome | Released = first_answer(rules, seen)
    if isinstance(answer, Done) and seen.link_until is not None:
        return Done(after=min(seen.resync, (seen.link_until - seen.now).total_seconds() + 1))
    return answer


def values_are_there(seen: Seen) -> Answer:
    """A watch on Secrets wakes us when they are."""
    return None if seen.values else Waiting("ValueNotFound", seen.fault, after=seen.resync)


def it_is_a_person(seen: Seen) -> Answer:
    """The owner of the server's static key is the operator itself."""
    if STATIC_KEY_OWNER not in (seen.resource.spec.user_id, seen.found.id if seen.found else None):
        return None
    return Stalled("ReconcileError", f"user {STATIC_KEY_OWNER} owns the API key of the operator; declare another one")


def powers_are_given(seen: Seen) -> Answer:
    """What would make a tenant of the cluster an administrator of the server is asked of the instance."""
    why = overreach(seen)
    return Stalled("NotPermitted", why) if why else None


def secrets_are_ours(seen: Seen) -> Answer:
    """A Secret that is there and is not ours is never written over."""
    if not seen.foreign:
        return None
    names = ", ".join(seen.foreign)
    return Waiting(
        "ForeignSecret", f"Secret {names} exists and is not of this resource; delete or rename it", after=REFUSED_POLL
    )


def adoption_weakens_nothing(seen: Seen) -> Answer:
    """Leave an existing user untouched until the spec covers their disabled state and claims."""
    settings = weakened_settings(seen)
    if not settings:
        return None
    message = (
        f"adoption would reset the existing user. To keep their settings, declare {'; '.join(settings)}."
        f' To accept the change, set annotation {ALLOW_WEAKER}: "true"'
    )
    return Waiting("AdoptionBlocked", message, after=seen.resync)


def link_is_announced(seen: Seen) -> Answer:
    """Written down before the user is made: after a crash it is known that the link is still owed."""
    if seen.found is not None or seen.link_until is not None:
        return None
    end = (seen.now + LINK_LIFE).strftime("%Y-%m-%dT%H:%M:%SZ")
    return Record((("oneTimeLoginExpiresAt", end),), "a login link is owed to the user that is made next")


def user_exists(seen: Seen) -> Answer:
    """Created when nobody has the name or address; who has, is adopted."""
    return Create(seen.wanted_id) if seen.found is None else None


def settings_are_current(seen: Seen) -> Answer:
    """What is declared; everything else stays as people set it."""
    user = seen.found
    if user is None or user.ldap_id:
        return None
    wrong = drifted(seen)
    return Update(user.id, wrong) if wrong else None


def drifted(seen: Seen) -> tuple[str, ...]:
    """Declared members that the server holds otherwise."""
    raw = seen.found.raw if seen.found else {}

    def differs(name: str) -> bool:
        held = raw.get(name)
        return bool((nfc(held) if isinstance(held, str) else held) != seen.managed[name])

    return tuple(name for name in seen.managed if differs(name))


def claims_are_exact(seen: Seen) -> Answer:
    """Exactly the declared claims; their order means nothing."""
    user = seen.found
    if user is None or tuple(sorted(user.claims, key=lambda item: item.key)) == seen.claims:
        return None
    return SetClaims(user.id, seen.claims)


def link_is_made(seen: Seen) -> Answer:
    """Once, for a user that we made, while there is time to use it."""
    user, end = seen.found, seen.link_until
    if user is None or end is None or seen.link is not None or user.id != seen.wanted_id or user.disabled:
        return None
    until = end.strftime("%Y-%m-%dT%H:%M:%SZ")
    if seen.stored_link in encoded([("x", until)]).values() or end - seen.now < timedelta(minutes=1):
        return None
    return MakeLink(user.id, until)


def data_is_written(seen: Seen) -> Answer:
    """What the user is, and the link as long as it is good."""
    if seen.found is None or ((seen.data or {}).get("data") or {}) == seen.wanted_data()["data"]:
        return None
    return WriteData(seen.link is not None)


def directory_agrees(seen: Seen) -> Answer:
    """A user of the directory takes claims only."""
    wrong = drifted(seen) if seen.found is not None and seen.found.ldap_id else ()
    if not wrong or seen.found is None:
        return None
    message = f"the directory (LDAP) manages user {seen.found.username!r}: {', '.join(wrong)} differ; change them there, and here to match"
    return Waiting("ManagedByDirectory", message, after=REFUSED_POLL)


RULES: Final[tuple[Rule, ...]] = (
    instance_is_selected, instance_is_ready, server_can_be_asked, values_are_there, look_worked, nobody_else_has_it, it_is_a_person,
    keys_of_an_administrator_go, powers_are_given, secrets_are_ours, adoption_weakens_nothing,
    bound_first("userID", "oneTimeLoginExpiresAt"), keys_of_a_lost_user_go, link_is_announced, user_exists,
    it_is_taken, inherited_keys_are_recorded,
    made_keys_are_kept, stray_keys_go, settings_are_current, claims_are_exact, link_is_made, data_is_written, secrets_are_tidy, keys_are_made,
    directory_agrees,
)  # fmt: skip


# --- deletion


def user_stays(seen: Seen) -> Answer:
    """By default; keys that stay with the user are told."""
    if not seen.retains:
        return None
    told = [Event("Normal", "Retained", f"user {seen.known} stays in Pocket-ID; annotation {DELETE} would delete it")]
    if seen.key_trouble:
        which = ", ".join(sorted(seen.live_keys)) or seen.sought
        told.append(
            Event("Warning", "LeftBehind", f"API keys {which} stay, delete them by hand: {seen.key_trouble.message}")
        )
    return Released((*seen.happened, *told))


def delete(seen: Seen) -> Answer:
    """Its keys go with it."""
    return Delete(seen.known) if seen.known else None


DELETION: Final[tuple[Rule, ...]] = (
    what_was_begun_is_known,
    nothing_is_left_there,
    instance_leaves_it,
    keys_go,
    user_stays,
    instance_is_ready,
    server_can_be_asked,
    delete,
)
