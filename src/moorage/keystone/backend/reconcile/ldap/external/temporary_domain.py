"""Try LDAP settings in a disabled domain of an ExternalKeystone before a working domain gets them."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.health import Result
from moorage.core.meta import JsonObject
from moorage.keystone.backend.clients.ldap.estimate import Estimate, estimate
from moorage.keystone.backend.clients.ldap.result import NO_ENABLED_USER, NO_MEMBER
from moorage.keystone.backend.clients.ldap.target import split_urls
from moorage.keystone.backend.reconcile.ldap.state import DirectoryState
from moorage.keystone.backend.reconcile.ldap.users import ANY_NAME, DIRECTORY_ERRORS, find_member, find_user
from moorage.keystone.backend.reconcile.state import domain_id_of
from moorage.keystone.backend.settings.assignments import group_names
from moorage.keystone.backend.settings.compare.ldap_options import OptionsEdit
from moorage.keystone.backend.settings.ldap.api_config import section_of
from moorage.keystone.backend.settings.ldap.external import TIMEOUT_OPTIONS
from moorage.keystone.backend.settings.ldap.stored import effective_options
from moorage.keystone.backend.settings.ldap.variant import ENABLED_PREFIX
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import Forbidden, NotConnected, Refused, ServerFailed
from moorage.openstack.scripts.access_loss import Loss, loss_of

from .people import confirmed_loss, listed_loss
from .record import recorded
from .state import LOCKS_OUT, REFUSED, UNUSABLE, ConfigState, DesiredConfig, UserLookup

TEMPORARY_DOMAIN_PREFIX: Final = "moorage-trial-"
_DESCRIPTION: Final = "Moorage tries LDAP settings here, and deletes this domain afterwards."
_POOL_OPTIONS: Final = {"pool_connection_lifetime": "60", "pool_retry_max": "1"}
"""A repeated test gets a new connection, and an unreachable server occupies a worker for only one timeout."""
_ENABLED_IS_TEXT: Final = (
    "it reads user_enabled_attribute as text instead of a Boolean, so disabled users could log in (OSSA-2026-007):"
    " upgrade Keystone, or remove that option and exclude those users with spec.ldap.users.filter"
)
_AFTER_PORT: Final = re.compile(r"(?<![:/])[/?].*")


def temporary_domain_name(state: DirectoryState) -> str:
    return f"{TEMPORARY_DOMAIN_PREFIX}{domain_id_of(state.served.metadata.uid)}"


async def try_config(state: DirectoryState, identity: Identity, directory: ConfigState) -> ConfigState:
    """A disabled domain allows no logins and has no file. Its ID is new each time, so no worker has cached it."""
    desired = directory.desired
    assert desired is not None

    domain = await identity.create_disabled_domain(temporary_domain_name(state), _DESCRIPTION)
    try:
        await identity.directory.replace_config(domain.id, _isolated(desired))
    except (Forbidden, Refused, ServerFailed) as error:
        return replace(directory, temporary_domain=domain.id, temporary_lookup=UserLookup(REFUSED, str(error)))

    directory = replace(directory, temporary_domain=domain.id)
    edit = OptionsEdit(section_of(directory.stored or {}), section_of(desired.visible), state.served.spec)
    needs_sample = directory.stored is not None and edit.needs_sample
    own = await _estimate(state, edit) if needs_sample else None

    names = (*_remaining_members(own), *(state.directory.users if state.directory else ()))
    lookup = await find_user(identity, domain.id, *names, may_list=not names)
    if lookup.enabled_is_text and (directory.stored is None or _changes_enabled_flag(edit)):
        lookup = UserLookup(UNUSABLE, _ENABLED_IS_TEXT)

    directory = replace(directory, temporary_lookup=lookup)
    if not lookup.found or not needs_sample:
        return directory
    if nobody := await _nobody_left(state, identity, domain.id, lookup):
        return replace(directory, temporary_lookup=UserLookup(LOCKS_OUT, nobody))
    return await _with_loss(state, identity, directory, edit, own)


async def _estimate(state: DirectoryState, edit: OptionsEdit) -> Estimate | None:
    probed = state.directory
    if probed is None or probed.server is None:
        return None
    return await asyncio.to_thread(estimate, probed.server, edit)


def _remaining_members(own: Estimate | None) -> list[str]:
    """Asking for one of these saves Keystone from listing a whole group."""
    if own is None:
        return []

    groups = {name.lower() for name in own.declared.groups}
    return [name for name, person in own.declared.people.items() if person.groups & groups]


async def _with_loss(
    state: DirectoryState, identity: Identity, directory: ConfigState, edit: OptionsEdit, own: Estimate | None
) -> ConfigState:
    try:
        if directory.is_simulated:
            loss = loss_of(*own) if own else Loss()
        elif own:
            loss = await confirmed_loss(identity, directory.domain, directory.temporary_domain, edit, own)
        else:
            loss = await listed_loss(identity, directory.domain, directory.temporary_domain, edit)
    except NotConnected:
        raise
    except DIRECTORY_ERRORS as error:
        return replace(directory, temporary_lookup=UserLookup(UNUSABLE, str(error)))

    # An adoption has a hold of its own, and the repair of somebody else's change must not wait.
    assert directory.desired is not None
    is_edit = recorded(state).revision not in (None, directory.desired.revision)
    if is_edit and loss.is_mistake:
        return replace(directory, temporary_lookup=UserLookup(LOCKS_OUT, edit.objection(loss)))
    return replace(directory, loss=loss.summary)


async def _nobody_left(state: DirectoryState, identity: Identity, temporary_domain: str, tried: UserLookup) -> str:
    """Report whom the new settings do not find. Groups that are empty with the stored settings too are no loss."""
    if tried.all_disabled:  # only an unbounded list could show that the stored settings enable nobody either
        return NO_ENABLED_USER

    groups = group_names(state.served.spec)
    if not groups or await _has_member(identity, temporary_domain, groups, tried):
        return ""

    served = await find_user(identity, state.domain_id, tried.detail, may_list=False)
    if served.result == UNUSABLE or await _has_member(identity, state.domain_id, groups, served):
        return NO_MEMBER
    return ""


async def _has_member(identity: Identity, domain: str, groups: Sequence[str], known: UserLookup) -> bool:
    """A known member saves a long list."""
    return any(name.lower() in known.groups for name in groups) or bool(await find_member(identity, domain, groups))


async def try_stored_config(identity: Identity, directory: ConfigState) -> ConfigState:
    """Confirm a failure, because a pooled connection may only have gone stale.

    Without a test, the write is yet to be announced, so the next reconcile confirms it.
    """
    for _ in range(2 if directory.temporary_lookup else 1):
        lookup = await find_user(identity, directory.domain, ANY_NAME, may_list=False)
        if lookup.result != UNUSABLE:
            return replace(directory, served=Result.PASSED)

    return replace(directory, served=Result.FAILED)


def _changes_enabled_flag(edit: OptionsEdit) -> bool:
    """A fault that the domain already has must not hold back a new password or a narrower filter."""
    return any(name.startswith(ENABLED_PREFIX) or name == "user_attribute_ignore" for name in edit.changed)


def _isolated(desired: DesiredConfig) -> JsonObject:
    """Give the test a connection pool of its own, because a failed search can leave a dead connection in it.

    A worker shares one pool among all domains with the same URL text, and libldap ignores the DN in a server's URL.
    Pools are never closed, so the DN depends on the settings instead of being new each time. Turning the pool off would
    also turn off its timeout.
    """
    ldap = desired.config["ldap"]
    effective = effective_options(desired.config)
    if effective["use_pool"] != "true" or not effective["pool_connection_timeout"].strip("0").isdecimal():
        ldap = ldap | TIMEOUT_OPTIONS  # an adopted configuration may have none

    dn = f"cn=moorage-trial-{json_digest(desired.visible)[:16]}"
    url = ",".join(
        f"{_AFTER_PORT.sub('', address)}/{dn}" for address in split_urls(ldap.get("url") or effective["url"])
    )
    return {**desired.config, "ldap": {**ldap, **_POOL_OPTIONS, "url": url}}
