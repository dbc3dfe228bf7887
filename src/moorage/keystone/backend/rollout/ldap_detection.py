"""Decide when the probe's finding about disabled accounts replaces the one in a backend's status.

The file is rendered from the status, so it stays the same after a restart or during an outage.
"""

from moorage.keystone.backend.clients.ldap.result import ProbeResult
from moorage.keystone.backend_settings.ldap.disabled_accounts import uses_enabled_defaults
from moorage.keystone.types.backend import DisabledAccounts, KeystoneIdentityBackend


def recorded(backend: KeystoneIdentityBackend) -> DisabledAccounts:
    return backend.status.disabled_accounts or DisabledAccounts()


def detected(backend: KeystoneIdentityBackend, probed: ProbeResult | None) -> DisabledAccounts:
    """Return the record with the probe's finding. An attribute stays when the last entry that had it is deleted."""
    before = recorded(backend)
    found = probed.disabled_accounts if probed else None
    if found is None:
        return before

    update = {"attribute": found.attribute or before.attribute, "permanent_lock": found.permanent_lock}
    return before.model_copy(update=update)


def awaits_record(backend: KeystoneIdentityBackend, probed: ProbeResult) -> bool:
    """Whether the settings depend on a finding that the status lacks, so that they must not be rolled out yet."""
    return uses_enabled_defaults(backend.spec.extra_options or {}) and detected(backend, probed) != recorded(backend)
