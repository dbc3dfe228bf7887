"""Find out whether the cloud's owner has installed a domain file that removes access.

Keystone does not show which file it has loaded. So the operator searches the directory for users whom the published
file excludes, and asks Keystone about them until they are gone.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.edits import FORCE_ROLLOUT, is_forced
from moorage.core.health import PROBE_PENDING, Check, Result
from moorage.core.outcome import Waiting
from moorage.keystone.backend.clients.ldap.estimate import estimate
from moorage.keystone.backend.clients.ldap.result import DIRECTORY_CHECK
from moorage.keystone.backend.reconcile.ldap.state import DirectoryState
from moorage.keystone.backend.reconcile.ldap.users import groups_of
from moorage.keystone.backend.reconcile.rule import POLL, RuleResult
from moorage.keystone.backend.rollout.identity_gate import accepted_backend
from moorage.keystone.backend.settings.compare.effects import Effect
from moorage.keystone.backend.settings.compare.ldap_options import OptionsEdit, path_of, search_options, section_of
from moorage.keystone.backend.settings.ldap.disabled_accounts import (
    ENABLED_PREFIX,
    EVERYONE_ENABLED,
    uses_enabled_defaults,
)
from moorage.keystone.types.backend import InstalledFile, Leaver
from moorage.keystone.types.external import KOLLA_STEPS
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.openstack.scripts.access_change import losses_of

from .record import recorded
from .state import IGNORED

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


def _published(state: DirectoryState) -> dict[str, str]:
    return section_of(state.served.spec, state.served.status.disabled_accounts)


def _as_installed(state: DirectoryState) -> InstalledFile:
    return InstalledFile(search=search_options(_published(state)))


def _revision(state: DirectoryState) -> str:
    return f"installed-{json_digest(search_options(_published(state)))[:8]}"


def _last_known(state: DirectoryState) -> InstalledFile:
    """Without a record, assume the least: that an exported file is installed, or one that reads no flag at all."""
    if stored := recorded(state).installed:
        return stored

    accepted = accepted_backend(state.served)
    spec = (accepted or state.served).spec
    if accepted and uses_enabled_defaults(spec.extra_options or {}):
        spec = spec.model_copy(update={"extra_options": {**(spec.extra_options or {}), **EVERYONE_ENABLED}})
    return InstalledFile(search=search_options(section_of(spec)))


async def _sought(state: DirectoryState, known: InstalledFile) -> InstalledFile:
    """Return the record with the leavers of the published file. It has none if the directory cannot be searched."""
    revision = _revision(state)
    edit = _edit(state, known.search)
    may_cut = any(Effect.CUTS_ACCESS in edit.effects(name) for name in edit.changed)
    if not may_cut or is_forced(state.served.metadata.annotations, revision):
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
    published = _published(state)
    connection = {name: published[name] for name in published.keys() - search_options(published).keys()}
    return OptionsEdit({**connection, **installed}, published, state.served.spec)


async def _keeps_any(identity: Identity, domain: str, leavers: tuple[Leaver, ...]) -> bool:
    for leaver in leavers:
        for user in await identity.directory.users(domain, leaver.name):
            if user.enabled and (leaver.group is None or leaver.group.lower() in await groups_of(identity, user)):
                return True
    return False


def _export_advice(state: DirectoryState) -> str:
    """Name the detected options, which `moorage export` lacks because it does not contact the directory."""
    published = _published(state)
    if published == section_of(state.served.spec):
        return ""

    names = [name for name in published if name.startswith((ENABLED_PREFIX, "user_filter"))]
    lines = ", ".join(f'{path_of(name)}: "{published[name]}"' for name in names)
    return f". If you use `moorage export`, first write {lines}"


def removal_is_installed(state: DirectoryState) -> RuleResult:
    """Wait until Keystone has stopped finding the leavers, or until the directory can be searched for them."""
    record = _pending(state)
    if record is None:
        return None

    if record.leavers:
        names = ", ".join(dict.fromkeys(repr(leaver.name[:64]) for leaver in record.leavers))
        message = f"access remains for {names}, whom the current {state.file} excludes; {_steps(state)}"
        return Waiting(IGNORED, message, after=POLL)
    return Waiting(IGNORED, _unverified(state), after=POLL) if _may_be_searched_soon(state) else None


def installation_checks(state: DirectoryState) -> Iterator[Check]:
    """Leave the health unknown while a removal cannot be verified, because the operator never reaches the directory."""
    record = _pending(state)
    if record and not record.leavers:
        yield Check("InstalledFile", Result.UNTESTABLE, "RemovalUnverified", _unverified(state))


def _pending(state: DirectoryState) -> InstalledFile | None:
    record = state.external.installed if state.external else None
    return record if record and record.published else None


def _may_be_searched_soon(state: DirectoryState) -> bool:
    probed = state.directory
    if probed is None:
        return False
    if probed.server or probed.reason == PROBE_PENDING:
        return True

    health = state.served.status.health
    return probed.is_inconclusive and health is not None and DIRECTORY_CHECK in (health.reached or {})


def _unverified(state: DirectoryState) -> str:
    return (
        f"access may remain, because Moorage cannot search the directory for users whom the current {state.file}"
        f" excludes; {_steps(state)}. Then confirm that with the annotation {FORCE_ROLLOUT}={_revision(state)}"
    )


def _steps(state: DirectoryState) -> str:
    steps = f"install it from {state.files_source} on every Keystone host, and restart Keystone"
    return (KOLLA_STEPS if state.keystone and state.keystone.deployed_by else steps) + _export_advice(state)
