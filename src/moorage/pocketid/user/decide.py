"""The policy of a user, read from top to bottom: each rule answers with a plan, an outcome, or None for "go on".

Enters: a snapshot. Leaves: the next plan, or what the pass came to. Pure. A login link is made for a user that we made ourselves, never for
one that was adopted: it would let in whoever reads the Secret. Source: spec/pocketid.md 2.4, 4.7.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from moorage.core.outcome import Done, Outcome, Stalled, Waiting
from moorage.core.timestamps import format_timestamp
from moorage.pocketid.lifecycle.deletion import (
    delete_external,
    instance_leaves_it,
    nothing_is_left_there,
    what_was_begun_is_known,
)
from moorage.pocketid.lifecycle.rules import (
    Answer,
    Rule,
    authorized,
    bound_first,
    first_answer,
    instance_is_ready,
    instance_is_selected,
    it_is_taken,
    look_worked,
    nobody_else_has_it,
    server_can_be_asked,
)
from moorage.pocketid.lifecycle.state import REFUSED_POLL, Record
from moorage.pocketid.rest.models import STATIC_KEY_OWNER, nfc
from moorage.pocketid.types.references import ALLOW_WEAKER
from moorage.pocketid.types.user import DELETE
from moorage.runtime.spec import Event, Finalized

from .authorization import overreach, weakened_settings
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
from .state import Create, MakeLink, Plan, SetClaims, Update, UserState, WriteData

LINK_LIFE: Final = timedelta(minutes=60)


def decide(state: UserState) -> Plan | Outcome | Finalized:
    """The next plan, or what the pass came to."""
    rules = DELETION if state.resource.metadata.deletion_timestamp else RULES
    answer: Plan | Outcome | Finalized = first_answer(rules, state)
    if isinstance(answer, Done) and state.link_until is not None:
        return Done(after=min(state.resync, (state.link_until - state.now).total_seconds() + 1))
    return answer


def values_are_there(state: UserState) -> Answer:
    """A watch on Secrets wakes us when they are."""
    return None if state.values else Waiting("ValueNotFound", state.fault, after=state.resync)


def it_is_a_person(state: UserState) -> Answer:
    """The owner of the server's static key is the operator itself."""
    if STATIC_KEY_OWNER not in (state.resource.spec.user_id, state.found.id if state.found else None):
        return None
    return Stalled("ReconcileError", f"user {STATIC_KEY_OWNER} owns the API key of the operator; declare another one")


def secrets_are_ours(state: UserState) -> Answer:
    """A Secret that is there and is not ours is never written over."""
    if not state.foreign:
        return None
    names = ", ".join(state.foreign)
    return Waiting(
        "ForeignSecret", f"Secret {names} exists and is not of this resource; delete or rename it", after=REFUSED_POLL
    )


def adoption_weakens_nothing(state: UserState) -> Answer:
    """Leave an existing user untouched until the spec covers their disabled state and claims."""
    settings = weakened_settings(state)
    if not settings:
        return None
    message = (
        f"adoption would reset the existing user. To keep their settings, declare {'; '.join(settings)}."
        f' To accept the change, set annotation {ALLOW_WEAKER}: "true"'
    )
    return Waiting("AdoptionBlocked", message, after=state.resync)


def link_is_announced(state: UserState) -> Answer:
    """Written down before the user is made: after a crash it is known that the link is still owed."""
    if state.found is not None or state.link_until is not None:
        return None
    end = format_timestamp(state.now + LINK_LIFE)
    return Record((("oneTimeLoginExpiresAt", end),), "a login link is owed to the user that is made next")


def user_exists(state: UserState) -> Answer:
    """Created when nobody has the name or address; who has, is adopted."""
    return Create(state.wanted_id) if state.found is None else None


def settings_are_current(state: UserState) -> Answer:
    """What is declared; everything else stays as people set it."""
    user = state.found
    if user is None or user.ldap_id:
        return None
    wrong = drifted(state)
    return Update(user.id, wrong) if wrong else None


def drifted(state: UserState) -> tuple[str, ...]:
    """Declared members that the server holds otherwise."""
    raw = state.found.raw if state.found else {}

    def differs(name: str) -> bool:
        held = raw.get(name)
        return bool((nfc(held) if isinstance(held, str) else held) != state.managed[name])

    return tuple(name for name in state.managed if differs(name))


def claims_are_exact(state: UserState) -> Answer:
    """Exactly the declared claims; their order means nothing."""
    user = state.found
    if user is None or tuple(sorted(user.claims, key=lambda item: item.key)) == state.claims:
        return None
    return SetClaims(user.id, state.claims)


def link_is_made(state: UserState) -> Answer:
    """Once, for a user that we made, while there is time to use it."""
    user, end = state.found, state.link_until
    if user is None or end is None or state.link is not None or user.id != state.wanted_id or user.disabled:
        return None
    until = format_timestamp(end)
    if state.stored_link in encoded([("x", until)]).values() or end - state.now < timedelta(minutes=1):
        return None
    return MakeLink(user.id, until)


def data_is_written(state: UserState) -> Answer:
    """What the user is, and the link as long as it is good."""
    if state.found is None or ((state.data or {}).get("data") or {}) == state.wanted_data()["data"]:
        return None
    return WriteData(state.link is not None)


def directory_agrees(state: UserState) -> Answer:
    """A user of the directory takes claims only."""
    wrong = drifted(state) if state.found is not None and state.found.ldap_id else ()
    if not wrong or state.found is None:
        return None
    message = f"the directory (LDAP) manages user {state.found.username!r}: {', '.join(wrong)} differ; change them there, and here to match"
    return Waiting("ManagedByDirectory", message, after=REFUSED_POLL)


RULES: Final[tuple[Rule, ...]] = (
    instance_is_selected, instance_is_ready, server_can_be_asked, values_are_there, look_worked, nobody_else_has_it, it_is_a_person,
    keys_of_an_administrator_go, authorized(overreach), secrets_are_ours, adoption_weakens_nothing,
    bound_first("userID", "oneTimeLoginExpiresAt"), keys_of_a_lost_user_go, link_is_announced, user_exists,
    it_is_taken, inherited_keys_are_recorded,
    made_keys_are_kept, stray_keys_go, settings_are_current, claims_are_exact, link_is_made, data_is_written, secrets_are_tidy, keys_are_made,
    directory_agrees,
)  # fmt: skip


# --- deletion


def user_stays(state: UserState) -> Answer:
    """By default; keys that stay with the user are told."""
    if not state.retains:
        return None
    told = [Event("Normal", "Retained", f"user {state.known} stays in Pocket-ID; annotation {DELETE} would delete it")]
    if state.key_trouble:
        which = ", ".join(sorted(state.live_keys)) or state.sought
        told.append(
            Event("Warning", "LeftBehind", f"API keys {which} stay, delete them by hand: {state.key_trouble.message}")
        )
    return Finalized((*state.happened, *told))


DELETION: Final[tuple[Rule, ...]] = (
    what_was_begun_is_known,
    nothing_is_left_there,
    instance_leaves_it,
    keys_go,
    user_stays,
    delete_external,
)
