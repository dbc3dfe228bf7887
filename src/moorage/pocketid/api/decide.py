"""The policy of an API, read from top to bottom: each rule answers with a plan, an outcome, or None for "go on".

Enters: a snapshot. Leaves: the next plan, or what the pass came to. Pure. Permissions have one owner, the resource; which client holds
which of them is written by the client's room. Source: spec/pocketid.md 2.3, 4.8.
"""

from __future__ import annotations

from dataclasses import replace
from operator import attrgetter
from typing import Final

from moorage.core.outcome import Outcome
from moorage.pocketid.lifecycle.deletion import (
    before_deletion,
    delete_external,
)
from moorage.pocketid.lifecycle.rules import (
    BEFORE,
    Answer,
    Rule,
    authorized,
    bound_first,
    first_answer,
    it_is_taken,
    marked,
    within_limits,
)
from moorage.pocketid.rest.models import Permission
from moorage.pocketid.tenancy.authorization import Birth, first_name
from moorage.pocketid.types.api import CLIENT_FINALIZER
from moorage.runtime.spec import Finalized

from .admission import limits
from .state import ApiState, Create, Plan, Rename, Revoke, SetCimdAccess, SetPermissions

BIRTH: Final = Birth("API", "apiID", attrgetter("name"))


def decide(state: ApiState) -> Plan | Outcome | Finalized:
    """The next plan, or what the pass came to."""
    rules = DELETION if state.resource.metadata.deletion_timestamp else RULES
    answer: Plan | Outcome | Finalized = first_answer(rules, state)
    return answer


def the_barred_hold_nothing(state: ApiState) -> Answer:
    """Taken back here, since the pass of a client that is barred may never come: whoever has it can delete it, or select no instance."""
    if state.had is None:
        return None
    plans = [Revoke(state.had.id, item.id) for item in state.barred]
    refused = {plan for plan, trouble in state.failed if not trouble.stops}
    return next((plan for plan in plans if plan not in refused), plans[0] if plans else None)


def api_exists(state: ApiState) -> Answer:
    """Created when no API has its audience; the one that has it is adopted."""
    return Create(first_name(state, state.name), state.audience) if state.found is None else None


def name_is_current(state: ApiState) -> Answer:
    """The name that people see."""
    return None if state.found is None or state.found.name == state.name else Rename(state.found.id, state.name)


def permissions_are_exact(state: ApiState) -> Answer:
    """Exactly the declared permissions; their order means nothing."""
    if state.found is None or _plain(state.found.permissions) == state.permissions:
        return None
    return SetPermissions(state.found.id, state.permissions)


def switch_is_set(state: ApiState) -> Answer:
    """Clients with a metadata document have what is declared, once the permissions are there; an absent word leaves it as it is."""
    api, desired = state.found, state.resource.spec.cimd_access
    if api is None or desired is None or _plain(api.permissions) != state.permissions:
        return None
    opened = tuple(sorted(item.key for item in api.permissions if item.allowed_for_cimd))
    return (
        None
        if (api.allow_cimd, opened) == (desired, state.open_keys)
        else SetCimdAccess(api.id, desired, state.open_keys)
    )


def _plain(permissions: tuple[Permission, ...]) -> tuple[Permission, ...]:
    """Permissions as they are sent, in the order of their keys."""
    return tuple(
        sorted((replace(item, id="", allowed_for_cimd=False) for item in permissions), key=lambda item: item.key)
    )


RULES: Final[tuple[Rule, ...]] = (
    *BEFORE, authorized(BIRTH.denial_reason), the_barred_hold_nothing, within_limits(limits), bound_first("apiID"), marked(CLIENT_FINALIZER),
    api_exists, it_is_taken, name_is_current, permissions_are_exact, switch_is_set,
)  # fmt: skip


# --- deletion


DELETION: Final[tuple[Rule, ...]] = (*before_deletion(CLIENT_FINALIZER), delete_external)
