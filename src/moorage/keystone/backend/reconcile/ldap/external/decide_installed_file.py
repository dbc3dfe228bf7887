"""Report a removal of access that waits until the cloud's owner installs the domain file."""

from collections.abc import Iterator

from moorage.core.digest import json_digest
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.health import PROBE_PENDING, Check, Result
from moorage.core.outcome import Waiting
from moorage.keystone.backend.clients.ldap.result import DIRECTORY_CHECK
from moorage.keystone.backend.reconcile.ldap.state import DirectoryState
from moorage.keystone.backend.reconcile.rule import POLL, RuleResult
from moorage.keystone.backend_settings.compare.ldap_lost_lines import path_of, search_options, section_of
from moorage.keystone.backend_settings.ldap.disabled_accounts import ENABLED_PREFIX
from moorage.keystone.types.backend import InstalledFile
from moorage.keystone.types.external import KOLLA_STEPS

from .state import IGNORED


def published_options(state: DirectoryState) -> dict[str, str]:
    return section_of(state.in_effect.spec, state.in_effect.status.disabled_accounts)


def published_revision(state: DirectoryState) -> str:
    return f"installed-{json_digest(search_options(published_options(state)))[:8]}"


def _export_advice(state: DirectoryState) -> str:
    """Name the detected options, which `moorage export` lacks because it does not contact the directory."""
    published = published_options(state)
    if published == section_of(state.in_effect.spec):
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

    health = state.in_effect.status.health
    return probed.is_inconclusive and health is not None and DIRECTORY_CHECK in (health.reached or {})


def _unverified(state: DirectoryState) -> str:
    return (
        f"access may remain, because Moorage cannot search the directory for users whom the current {state.file}"
        f" excludes; {_steps(state)}. Then confirm that with the annotation {FORCE_ROLLOUT}={published_revision(state)}"
    )


def _steps(state: DirectoryState) -> str:
    steps = f"install it from {state.files_source} on every Keystone host, and restart Keystone"
    return (KOLLA_STEPS if state.keystone and state.keystone.deployed_by else steps) + _export_advice(state)
