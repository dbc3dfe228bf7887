"""The policy of an API, read from top to bottom: each rule answers with a plan, an outcome, or None for "go on".

Enters: a snapshot. Leaves: the next plan, or what the pass came to. Pure. Permissions have one owner, the resource; which client holds
which of them is written by the client's room. Source: spec/pocketid.md 2.3, 4.8.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from moorage.core.outcome import Outcome, Stalled
from moorage.pocketid.lifecycle.deletion import (
    instance_leaves_it,
    no_client_refers,
    no_heir_waits,
    nothing_is_left_there,
    retained,
    what_was_begun_is_known,
)
from moorage.pocketid.lifecycle.state import (
    BEFORE,
    Answer,
    Rule,
    bound_first,
    first_answer,
    instance_is_ready,
    it_is_taken,
    marked,
    server_can_be_asked,
    within_limits,
)
from moorage.pocketid.rest.models import Permission
from moorage.pocketid.tenancy.authorization import first_name
from moorage.pocketid.types.api import CLIENT_FINALIZER
from moorage.runtime.spec import Finalized

from .admission import limits
from .authorization import overreach
from .state import ApiState, Create, Delete, Plan, Rename, Revoke, SetCimdAccess, SetPermissions


def decide(state: ApiState) -> Plan | Outcome | Finalized:
    """The next plan, or what the pass came to."""
    rules = DELETION if state.resource.metadata.deletion_timestamp else RULES
    answer: Plan | Outcome | Finalized = first_answer(rules, state)
    return answer


def it_may_be_had(state: ApiState) -> Answer:
    """An API that exists is not for every namespace that the instance admits."""
    why = overreach(state)
    return Stalled("NotPermitted", why) if why else None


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
    *BEFORE, it_may_be_had, the_barred_hold_nothing, within_limits(limits), bound_first("apiID"), marked(CLIENT_FINALIZER),
    api_exists, it_is_taken, name_is_current, permissions_are_exact, switch_is_set,
)  # fmt: skip


# --- deletion


def delete(state: ApiState) -> Answer:
    """Its grants go with it."""
    return Delete(state.known) if state.known else None


DELETION: Final[tuple[Rule, ...]] = (
    no_client_refers, marked(CLIENT_FINALIZER), what_was_begun_is_known, nothing_is_left_there, instance_leaves_it, no_heir_waits, retained, instance_is_ready, server_can_be_asked, delete,
)  # fmt: skip
