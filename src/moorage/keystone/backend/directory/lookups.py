"""Ask a deployed Keystone for a directory user, once after each probe of the directory.

The pods' network and LDAP library differ from the operator's, so only this shows that logins work. A lookup makes
Keystone bind, and occupies a worker for as long as the directory is silent. The probe shows when that is safe.
"""

from __future__ import annotations

import time
from dataclasses import astuple, replace
from functools import partial
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.health import Check, Result, pending
from moorage.keystone.backend.ldap.result import DIRECTORY_CHECK, LOOKUP_CHECK, ProbeResult
from moorage.keystone.types.backend import KIND
from moorage.openstack.identity.client import IdentityError
from moorage.openstack.identity.errors import NotConnected
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lockouts import Credential
from moorage.runtime.probes import Probe

from .config.state import UNUSABLE, UserLookup
from .health import lookup_check
from .probing import max_age
from .rollout_gate import revision_of
from .state import DirectoryState
from .users import find_user

_ANY_NAME: Final = "moorage-probe"
"""A search for any name needs a connection and a bind."""
_TIMED_OUT: Final = 5.0
"""Seconds after which a failure counts as a timeout, and Keystone's worker may still be waiting."""
_SHOWS_NOTHING: Final = Check(LOOKUP_CHECK, Result.PASSED, "Connected")
"""The search for any name did not fail."""


async def check_lookup(ctx: ReconcileContext, state: DirectoryState) -> Check | None:
    """Return None if Keystone cannot or must not be asked, or its response shows nothing."""
    if state.login_check is not None:
        return lookup_check(state, state.login_check)

    probed = state.served_directory
    if probed is None or not _runs_in_every_pod(state):
        return None
    if not (probed.responds and probed.user) and not _only_keystone_can_tell(state, probed):
        return None

    subject = (KIND.resource, state.served.key)
    last = ctx.probes.latest(subject, LOOKUP_CHECK)
    is_repeat = last is not None and last.result is not Result.PASSED
    can_ask = state.identity is not None and state.found is not None

    credential = keystone_credential(ctx, state, LOOKUP_CHECK)
    probe = Probe(
        LOOKUP_CHECK,
        partial(_look_up, state, probed, is_repeat=is_repeat),
        inputs=(credential, can_ask, probed.probed_at if probed.responds else None),
        credential=credential,
        lifetime=lambda check, _failures: max_age(ctx) if check.retry_after is None else check.retry_after,
        timeout=None,
    )
    check = await ctx.probes.check(ctx, subject, probe, until_done=True)
    return None if check is _SHOWS_NOTHING else check


async def _look_up(state: DirectoryState, probed: ProbeResult, *, is_repeat: bool) -> Check:
    """`is_repeat` means that the last lookup did not pass either. One lost request changes no verdict."""
    if state.identity is None or state.found is None:
        return _missed("Keystone cannot be queried", is_repeat=is_repeat)

    try:
        lookup, is_risky = await _ask(state, probed)
        if lookup.result == UNUSABLE and not is_risky:  # a pooled connection may only have gone stale
            lookup, is_risky = await _ask(state, probed)
    except NotConnected as error:
        return _missed(str(error), is_repeat=is_repeat)
    except IdentityError as error:
        return _not_asked(str(error))

    check = lookup_check(state, lookup)
    if not is_risky:
        return check if probed.responds else _SHOWS_NOTHING
    if not probed.responds:
        return replace(check, message=f"{check.message}. Neither can the operator: {probed.message}", may_lock=True)
    return replace(check, may_lock=True) if is_repeat else pending(LOOKUP_CHECK)  # Keystone may only be busy


def _missed(why: str, *, is_repeat: bool) -> Check:
    return replace(_not_asked(why) if is_repeat else pending(LOOKUP_CHECK), retry_after=0.0)


def _not_asked(why: str) -> Check:
    return Check(LOOKUP_CHECK, Result.UNTESTABLE, "KeystoneNotAsked", why)


def keystone_credential(ctx: ReconcileContext, state: DirectoryState, use: str) -> Credential:
    """Describe the password with which Keystone binds, by everything whose change may change the result."""
    backend = state.served
    probed = state.served_directory or state.directory
    delivered = state.external.inputs if state.external else astuple(state.mount)
    revision = json_digest([revision_of(ctx, backend), probed and probed.reason, delivered])[:16]

    account = probed.account if probed and probed.account else backend.key
    return Credential(account, (use, revision), revision)


def _runs_in_every_pod(state: DirectoryState) -> bool:
    knows_domain = not (state.lost or state.renewed)
    return state.mount.rolled_out and not state.mount.draining and knows_domain


def _only_keystone_can_tell(state: DirectoryState, probed: ProbeResult) -> bool:
    """Whether the operator has never reached the directory, and failed at once, as it does for a mistyped address."""
    if not probed.is_not_connected or probed.impact or probed.silent or probed.timed_out:
        return False

    health = state.served.status.health
    reached = health.reached if health else None
    return (reached or {}).get(DIRECTORY_CHECK) != probed.addresses


async def _ask(state: DirectoryState, probed: ProbeResult) -> tuple[UserLookup, bool]:
    """Return the lookup, and whether it failed in a way that must not be repeated soon."""
    assert state.identity is not None
    assert state.found is not None

    started = time.monotonic()
    lookup = await find_user(state.identity, state.found.id, *probed.users or [_ANY_NAME], may_list=False)
    timed_out = time.monotonic() - started > _TIMED_OUT

    return lookup, lookup.result == UNUSABLE and (timed_out or not probed.responds)
