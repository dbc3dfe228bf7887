"""Record how the directory marks disabled accounts, unless reading that mark would stop an essential account.

A service account or the last administrator may be disabled in the directory, and still work through application
credentials while Keystone counts every user as enabled.
"""

import asyncio
from collections.abc import Collection, Mapping
from dataclasses import replace

from moorage.core.holds import untested
from moorage.keystone.backend.clients.ldap.connection import ConnectionFailed
from moorage.keystone.backend.clients.ldap.estimate import excluded_users
from moorage.keystone.backend.rollout.ldap_detection import detected, recorded
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit, section_of
from moorage.keystone.backend_settings.ldap import api_config
from moorage.keystone.backend_settings.ldap.disabled_accounts import (
    EVERYONE_ENABLED,
    enabled_options,
    uses_enabled_defaults,
)
from moorage.keystone.delivery.inputs.ldap_files import mounted_config
from moorage.keystone.delivery.inputs.observe_files import ldap_files
from moorage.keystone.roles.last_administrator import essential_users
from moorage.keystone.types.backend import DisabledAccounts
from moorage.openstack.identity.client import IdentityError
from moorage.runtime.context import ReconcileContext

from .decide_disabled_accounts import hold_revision
from .state import DirectoryState


async def with_disabled_accounts(ctx: ReconcileContext, state: DirectoryState) -> DirectoryState:
    """Add the record to store. It is left out while it is unknown whom the flag would exclude."""
    backend = state.in_effect
    found = detected(backend, state.directory)
    is_settled = found == recorded(backend) and not found.would_exclude
    if is_settled or state.terminating:
        return replace(state, disabled_accounts=found)

    is_hold_forced = not state.unless_forced(untested(hold_revision(found)))
    found = found.model_copy(update={"would_exclude": None})
    if is_hold_forced or not uses_enabled_defaults(backend.spec.extra_options or {}):
        return replace(state, disabled_accounts=found)

    in_effect = _options_in_effect(ctx, state)
    if in_effect is None:
        return state
    if enabled_options(in_effect) != EVERYONE_ENABLED:
        return replace(state, disabled_accounts=found)

    names = await _excluded_essential_users(state, found)
    if names is None:
        return state
    return replace(state, disabled_accounts=found.model_copy(update={"would_exclude": tuple(names) or None}))


def _options_in_effect(ctx: ReconcileContext, state: DirectoryState) -> Mapping[str, str] | None:
    """Return the options that this backend has in effect, or None if Keystone could not be asked for them."""
    if state.in_effect.status.domain_id is None:
        return {}
    if state.stores_config:
        return api_config.section_of(state.external.stored or {}) if state.external else None

    files = ldap_files(ctx, state.in_effect) or {}
    mounted = mounted_config(state.domain_name, files, files)
    return mounted.extra if mounted else {}


async def _excluded_essential_users(state: DirectoryState, found: DisabledAccounts) -> list[str] | None:
    server = state.directory.server if state.directory else None
    if server is None or state.identity is None or state.found is None:
        return None

    section = section_of(state.in_effect.spec, found)
    edit = OptionsEdit(section, section, state.in_effect.spec)

    async def excluded(names: Collection[str]) -> Collection[str]:
        return await asyncio.to_thread(excluded_users, server, edit, names)

    try:
        return await essential_users(state.identity, state.found.id, excluded)
    except ConnectionFailed, IdentityError:
        return None
