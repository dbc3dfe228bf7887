"""Run a backend's directory probes through the scheduler."""

import asyncio
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final
from urllib.parse import urlsplit

from moorage.core.health import Check, Result
from moorage.keystone.backend.clients.ldap.connection import addresses_of
from moorage.keystone.backend.clients.ldap.probe import PENDING, run_probe
from moorage.keystone.backend.clients.ldap.result import LIST_TRUNCATED, Impact, ProbeResult
from moorage.keystone.backend.clients.ldap.target import Target
from moorage.keystone.backend_settings.migrations import refused_bind
from moorage.keystone.connection.caches import shared_cache
from moorage.keystone.types.backend import KIND, KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lockouts import Credential
from moorage.runtime.probes import Probe

DECLARED: Final = "Directory"
MOUNTED: Final = "MountedDirectory"
_MOUNTED_SECONDS: Final = 10.0
"""Short, so that a held password rolls out soon after the directory switches to it."""
_FAILURE_SECONDS: Final = 50.0
_REFUSED_CONNECTION_SECONDS: Final = 5.0


class _ProbeThreads(asyncio.Semaphore):
    """Limits the directory probes that run at once."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _DirectoryCheck(Check):
    probed: ProbeResult
    settings: Target = field(repr=False)


def max_age(ctx: ReconcileContext) -> float:
    """Return the seconds for which a probe result stays valid.

    This is less than the probe interval, so that the result has expired at the next interval's reconcile.
    """
    return ctx.probes.interval * 5 / 6


async def result_of(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, name: str, target: Target, revision: str
) -> ProbeResult:
    """Wait briefly for a probe."""
    subject = (KIND.resource, backend.key)

    target = await _resolved(ctx, target)
    account = (target.urls, target.user)
    recorded = refused_bind(backend, revision, name) if name == DECLARED else None
    list_warning = _known_list_warning(ctx.probes.latest(subject, name), target) if name == DECLARED else ""
    limit = max_age(ctx) if name == DECLARED else min(_MOUNTED_SECONDS, max_age(ctx))

    probe = Probe(
        name,
        partial(_run, ctx, name, target, list_warning),
        # Any edit may start a trial in the workers of an existing cloud, so an earlier result does not count.
        inputs=(target, revision if backend.spec.keystone_ref.is_external else ""),
        credential=Credential(account, (target.password, target.start_tls), revision, recorded),
        lifetime=partial(_lifetime, limit),
        timeout=None,
    )
    check = await ctx.probes.check(ctx, subject, probe)
    probed = replace(_details_of(check), addresses=addresses_of(target), account=account)

    attempts = ctx.probes.lockouts.current(subject, name)
    if check.may_lock and attempts and attempts.refusal:
        return replace(probed, failed_binds=attempts.refusal.count, retry_at=attempts.refusal.retry_at)
    return probed


async def _run(ctx: ReconcileContext, name: str, target: Target, list_warning: str | None) -> Check:
    async with shared_cache(ctx, _ProbeThreads, 4):
        probed = await run_probe(replace(target, tries_list=list_warning is None))

    if probed.list_warning is not None:
        list_warning = probed.list_warning
    probed = replace(probed, list_warning=list_warning, probed_at=ctx.now())
    if list_warning and probed.status == "True" and not probed.impact:
        probed = replace(probed, reason=LIST_TRUNCATED, message=list_warning)

    may_be_lost_packet = probed.is_inconclusive and not probed.connection_refused
    failure = Result.UNREACHABLE if may_be_lost_packet else Result.FAILED
    result = Result.PASSED if probed.responds else failure
    return _DirectoryCheck(
        name, result, probed.reason, probed.message, may_lock=probed.bind_refused, probed=probed, settings=target
    )


def _known_list_warning(last: Check | None, target: Target) -> str | None:
    """Return the last check's warning about listing users if the settings are unchanged, or else None.

    A list costs more for more users, so it is tried only once for the same settings.
    """
    return last.probed.list_warning if isinstance(last, _DirectoryCheck) and last.settings == target else None


def _lifetime(limit: float, check: Check, failures: int) -> float:
    if check.passed:
        return limit
    if check.reason != "AddressUnreachable":
        return min(limit, _FAILURE_SECONDS)

    # The directory may only be starting.
    longest = _REFUSED_CONNECTION_SECONDS if _details_of(check).connection_refused else _FAILURE_SECONDS
    return min(limit, longest, 2.0 ** min(failures - 1, 10))


def _details_of(check: Check) -> ProbeResult:
    if isinstance(check, _DirectoryCheck):
        return check.probed
    if check.may_lock:  # an earlier process received it
        return ProbeResult("False", check.reason, check.message, Impact.REJECTED)
    return PENDING if check.result is Result.PENDING else ProbeResult("Unknown", check.reason, check.message)


async def _resolved(ctx: ReconcileContext, target: Target) -> Target:
    """Add the addresses that Service names have in one-machine mode."""
    try:
        hosts = dict.fromkeys(urlsplit(url).hostname or "" for url in target.urls)
    except ValueError:  # one malformed URL must not fail the reconcile of the whole Keystone
        return target

    pairs = [(host, await ctx.http.address(host)) for host in hosts]
    return replace(target, addresses=tuple((host, address) for host, address in pairs if address))
