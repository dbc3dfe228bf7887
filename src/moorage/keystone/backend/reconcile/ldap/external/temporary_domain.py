"""Try LDAP settings in a disabled domain of an ExternalKeystone before a working domain gets them."""

import asyncio
import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.health import Result
from moorage.core.meta import JsonObject
from moorage.keystone.backend.clients.ldap.estimate import estimate
from moorage.keystone.backend.clients.ldap.result import NO_ENABLED_USER, NO_MEMBER
from moorage.keystone.backend.clients.ldap.target import split_urls
from moorage.keystone.backend.reconcile.ldap.state import DirectoryState
from moorage.keystone.backend.reconcile.ldap.users import ANY_NAME, DIRECTORY_ERRORS, find_member, find_user
from moorage.keystone.backend.reconcile.state import domain_id_of
from moorage.keystone.backend.rollout.reverts import options_edit
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit
from moorage.keystone.backend_settings.ldap.api_config import section_of
from moorage.keystone.backend_settings.ldap.defaults import TIMEOUT_OPTIONS
from moorage.keystone.backend_settings.ldap.stored import effective_options
from moorage.keystone.roles.project_roles import groups_in_use
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import Forbidden, NotConnected, Refused, ServerFailed
from moorage.openstack.scripts.access_change import AccessChange, Samples, change_of

from .people import confirmed_change, listed_change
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
    return f"{TEMPORARY_DOMAIN_PREFIX}{domain_id_of(state.in_effect.metadata.uid)}"


def edit_of(state: DirectoryState, directory: ConfigState) -> OptionsEdit:
    """Compare the stored settings with the desired ones."""
    assert directory.desired is not None
    in_effect, declared = section_of(directory.stored or {}), section_of(directory.desired.visible)
    return options_edit(state.in_effect, in_effect, declared, directory.now)


async def with_temporary_domain(state: DirectoryState, identity: Identity, directory: ConfigState) -> ConfigState:
    """A disabled domain allows no logins and has no file. Its ID is new each time, so no worker has cached it."""
    domain = await identity.create_disabled_domain(temporary_domain_name(state), _DESCRIPTION)
    return replace(directory, temporary_domain=domain.id)


async def try_config(state: DirectoryState, identity: Identity, directory: ConfigState) -> ConfigState:
    """Test the desired configuration in the temporary domain, and return the state with the results."""
    desired = directory.desired
    assert desired is not None

    domain = directory.temporary_domain
    try:
        await identity.directory.replace_config(domain, _isolated(desired))
    except (Forbidden, Refused, ServerFailed) as error:
        return replace(directory, temporary_lookup=UserLookup(REFUSED, str(error)))

    edit = edit_of(state, directory)
    needs_sample = directory.stored is not None and edit.needs_sample
    own = await _estimate(state, edit) if needs_sample else None

    members = own.declared.members if own else []  # asking for one saves Keystone from listing a whole group
    names = (*members, *(state.directory.users if state.directory else ()))
    lookup = await find_user(identity, domain, *names, may_list=not names)
    # A fault that the domain already has must not hold back a new password or a narrower filter.
    if lookup.enabled_is_text and (directory.stored is None or edit.changes_enabled_flag):
        lookup = UserLookup(UNUSABLE, _ENABLED_IS_TEXT)

    directory = replace(directory, temporary_lookup=lookup)
    if not lookup.found or not needs_sample:
        return directory

    nobody = _nobody_sampled(own) if directory.is_simulated else await _nobody_left(state, identity, domain, lookup)
    if nobody:
        return replace(directory, temporary_lookup=UserLookup(LOCKS_OUT, nobody))
    return await _with_change(state, identity, directory, edit, own)


async def _estimate(state: DirectoryState, edit: OptionsEdit) -> Samples | None:
    probed = state.directory
    if probed is None or probed.server is None:
        return None
    return await asyncio.to_thread(estimate, probed.server, edit)


async def _with_change(
    state: DirectoryState, identity: Identity, directory: ConfigState, edit: OptionsEdit, own: Samples | None
) -> ConfigState:
    if directory.is_simulated and own is None and edit.omitted:
        # `listed_change` needs the stored settings to show what the omission changes.
        stored = await find_user(identity, directory.domain, ANY_NAME, may_list=False)
        if stored.result == UNUSABLE:
            return replace(directory, temporary_lookup=stored)

    try:
        if directory.is_simulated:
            change = change_of(own, is_revert=edit.is_revert) if own else AccessChange()
        elif own:
            change = await confirmed_change(identity, directory.domain, directory.temporary_domain, edit, own)
        else:
            change = await listed_change(identity, directory.domain, directory.temporary_domain, edit)
    except NotConnected:
        raise
    except DIRECTORY_ERRORS as error:
        return replace(directory, temporary_lookup=UserLookup(UNUSABLE, str(error)))

    # An adoption has a hold of its own, and the repair of somebody else's change must not wait.
    assert directory.desired is not None
    is_edit = recorded(state).revision not in (None, directory.desired.revision)
    if is_edit and change.is_mistake:
        return replace(directory, temporary_lookup=UserLookup(LOCKS_OUT, edit.objection(change)))
    return replace(directory, warnings=edit.warnings(change))


def _nobody_sampled(own: Samples | None) -> str:
    """Predict the result of `_nobody_left` for a plan, which has no temporary domain to ask."""
    if own is None:
        return ""
    if not own.declared.people:
        return NO_ENABLED_USER
    return NO_MEMBER if own.today.members and not own.declared.members else ""


async def _nobody_left(state: DirectoryState, identity: Identity, temporary_domain: str, tried: UserLookup) -> str:
    """Report whom the new settings do not find. Groups that are empty with the stored settings too are no loss."""
    if tried.all_disabled:  # only an unbounded list could show that the stored settings enable nobody either
        return NO_ENABLED_USER

    groups = groups_in_use(state.in_effect)
    if not groups or await _has_member(identity, temporary_domain, groups, tried):
        return ""

    in_effect = await find_user(identity, state.domain_id, tried.detail, may_list=False)
    if in_effect.result == UNUSABLE or await _has_member(identity, state.domain_id, groups, in_effect):
        return NO_MEMBER
    return ""


async def _has_member(identity: Identity, domain: str, groups: Sequence[str], known: UserLookup) -> bool:
    """Whether any of the groups has a member. The known user is checked first, which can save a long list."""
    return any(name.lower() in known.groups for name in groups) or bool(await find_member(identity, domain, groups))


async def try_stored_config(identity: Identity, directory: ConfigState) -> ConfigState:
    """Test the domain's stored configuration with a user lookup.

    A failure is confirmed by a second lookup, because a pooled connection may only have gone stale. Without a test of
    the new settings, the write is yet to be announced, so the next reconcile confirms the failure instead.
    """
    for _ in range(2 if directory.temporary_lookup else 1):
        lookup = await find_user(identity, directory.domain, ANY_NAME, may_list=False)
        if lookup.result != UNUSABLE:
            return replace(directory, in_effect=Result.PASSED)

    return replace(directory, in_effect=Result.FAILED)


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
