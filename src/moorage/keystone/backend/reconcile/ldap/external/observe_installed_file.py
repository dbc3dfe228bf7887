"""Find out whether the cloud's owner has installed a domain file that removes access.

Keystone does not show which file it has loaded. So the operator searches the directory for users whom the published
file excludes, and asks Keystone about them until they are gone.
"""

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final

from moorage.core.holds import untested
from moorage.keystone.backend.clients.ldap.estimate import estimate
from moorage.keystone.backend.reconcile.ldap.state import DirectoryState
from moorage.keystone.backend.reconcile.ldap.users import groups_of
from moorage.keystone.backend_settings.compare.effects import Effect
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit, search_options, section_of
from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED, uses_enabled_defaults
from moorage.keystone.delivery.records.accepted import accepted_backend
from moorage.keystone.types.backend import InstalledFile, Leaver
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.openstack.scripts.access_change import losses_of

from .decide_installed_file import published_options, published_revision
from .record import recorded

_LEAVERS: Final = 3
"""One file excludes them all, so a few are enough."""


async def with_installed_file(state: DirectoryState) -> DirectoryState:
    """Add the record to store, once the declared settings are published."""
    directory = state.external
    if directory is None or not state.publishes_files or not state.mount.current or state.terminating:
        return state

    record = await _sought(state, _last_known(state))
    if record.leavers and state.identity and directory.lookup and directory.lookup.found:
        with suppress(IdentityError):  # the lookup reports Keystone's failures
            if not await _keeps_any(state.identity, directory.domain, record.leavers):
                record = _as_installed(state)

    return replace(state, external=replace(directory, installed=record))


def _as_installed(state: DirectoryState) -> InstalledFile:
    return InstalledFile(search=search_options(published_options(state)))


def _last_known(state: DirectoryState) -> InstalledFile:
    """Without a record, assume the least: that an exported file is installed, or one that reads no flag at all."""
    if stored := recorded(state).installed:
        return stored

    accepted = accepted_backend(state.in_effect)
    spec = (accepted or state.in_effect).spec
    if accepted and uses_enabled_defaults(spec.extra_options or {}):
        spec = spec.model_copy(update={"extra_options": {**(spec.extra_options or {}), **EVERYONE_ENABLED}})
    return InstalledFile(search=search_options(section_of(spec)))


async def _sought(state: DirectoryState, known: InstalledFile) -> InstalledFile:
    """Return the record with the leavers of the published file. It has none if the directory cannot be searched."""
    revision = published_revision(state)
    edit = _edit(state, known.search)
    may_cut = any(Effect.CUTS_ACCESS in edit.effects(name) for name in edit.changed)
    if not may_cut or not state.unless_forced(untested(revision)):
        return _as_installed(state)
    if known.published == revision and known.leavers:
        return known

    server = state.directory.server if state.directory and state.directory.responds else None
    samples = await asyncio.to_thread(estimate, server, edit) if server else None
    if samples is None:
        return InstalledFile(search=known.search, published=revision)

    leavers = tuple(Leaver(name=name, group=group or None) for name, group in losses_of(samples)[:_LEAVERS])
    return InstalledFile(search=known.search, published=revision, leavers=leavers) if leavers else _as_installed(state)


def _edit(state: DirectoryState, installed: Mapping[str, str]) -> OptionsEdit:
    published = published_options(state)
    connection = {name: published[name] for name in published.keys() - search_options(published).keys()}
    return OptionsEdit({**connection, **installed}, published, state.in_effect.spec)


async def _keeps_any(identity: Identity, domain: str, leavers: tuple[Leaver, ...]) -> bool:
    for leaver in leavers:
        for user in await identity.directory.users(domain, leaver.name):
            if user.enabled and (leaver.group is None or leaver.group.lower() in await groups_of(identity, user)):
                return True
    return False
