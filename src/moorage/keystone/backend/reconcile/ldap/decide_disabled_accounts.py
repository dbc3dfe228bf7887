"""Rules that wait for the record of how the directory marks disabled accounts, and report its hold."""

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.core.outcome import Waiting
from moorage.keystone.backend.reconcile.rule import POLL, RuleResult
from moorage.keystone.backend.rollout.ldap_detection import recorded
from moorage.keystone.backend_settings import causes
from moorage.keystone.backend_settings.ldap.disabled_accounts import (
    EVERYONE_ENABLED,
    LOCK_TIME,
    as_lines,
    uses_enabled_defaults,
)
from moorage.keystone.types.backend import DisabledAccounts

from .state import DirectoryState


def detection_is_recorded(state: DirectoryState) -> RuleResult:
    """End the reconcile once a new record is known, because the settings are rendered from the status."""
    is_new = state.disabled_accounts not in (None, recorded(state.in_effect))
    if is_new and uses_enabled_defaults(state.in_effect.spec.extra_options or {}):
        return Waiting(
            "WaitingForProjection", "the directory's flag for disabled accounts is being recorded", after=1.0
        )
    return None


def essential_accounts_stay(state: DirectoryState) -> RuleResult:
    record = recorded(state.in_effect)
    if not record.would_exclude or not uses_enabled_defaults(state.in_effect.spec.extra_options or {}):
        return None

    message = (
        f"every user still counts as enabled, because {record.attribute or LOCK_TIME} disables a service account or"
        f" the last administrator ({', '.join(map(repr, record.would_exclude))}). Enable or replace those accounts."
        f" To keep every user enabled, write {as_lines(EVERYONE_ENABLED)} in spec.extraOptions"
    )
    change = HeldChange(causes.EXCLUDES_ACCOUNTS, hold_revision(record), message, ("spec.extraOptions",))
    return causes.outcome_of(change, after=POLL)


def hold_revision(record: DisabledAccounts) -> str:
    return f"disabled-{json_digest(record.would_exclude)[:8]}"
