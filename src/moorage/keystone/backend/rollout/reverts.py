"""Recognize an LDAP edit that returns to the search settings from before the last rollout.

Reverting an edit that added a line omits that line. Only for a short time is that more likely than a bad merge.
"""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.timestamps import format_timestamp
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit, search_of
from moorage.keystone.backend_settings.ldap.disabled_accounts import uses_enabled_defaults
from moorage.keystone.delivery.records.accepted import accepted_backend
from moorage.keystone.roles.project_roles import groups_in_use
from moorage.keystone.types.backend import KeystoneIdentityBackend, ReplacedSearch, Spec

_REVERT_WINDOW: Final = timedelta(days=1)


def replaced_search(backend: KeystoneIdentityBackend, now: datetime) -> ReplacedSearch | None:
    """Return the record to store once this backend's settings are in effect."""
    previous = accepted_backend(backend)
    if previous and previous.spec != backend.spec and _digest(previous.spec) != _digest(backend.spec):
        return ReplacedSearch(digest=_digest(previous.spec), until=format_timestamp(now + _REVERT_WINDOW))
    return _stored(backend)


def is_revert(backend: KeystoneIdentityBackend, now: datetime) -> bool:
    replaced = _stored(backend)
    if replaced is None or now >= datetime.fromisoformat(replaced.until):
        return False
    return replaced.digest == _digest(backend.spec)


def options_edit(
    backend: KeystoneIdentityBackend, in_effect: Mapping[str, str], declared: Mapping[str, str], now: datetime
) -> OptionsEdit:
    """Compare two `[ldap]` sections of a backend, with what its status knows about the one in effect."""
    accepted = accepted_backend(backend)
    had_default_flag = accepted is not None and uses_enabled_defaults(accepted.spec.extra_options or {})
    groups = tuple(groups_in_use(backend))
    return OptionsEdit(in_effect, declared, backend.spec, is_revert(backend, now), had_default_flag, groups)


def _stored(backend: KeystoneIdentityBackend) -> ReplacedSearch | None:
    return backend.status.accepted.replaced_search if backend.status.accepted else None


def _digest(spec: Spec) -> str:
    return json_digest(search_of(spec))
