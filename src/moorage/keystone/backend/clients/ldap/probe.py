"""Probe an LDAP directory with Keystone's settings: address, TLS, bind, and a sample of users and groups.

Probes are read-only, never follow referrals, and run off the event loop with bounded timeouts.
"""

import asyncio
import os
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from ipaddress import ip_address
from traceback import extract_tb
from typing import Final

import structlog
from ldap3 import BASE, Connection
from ldap3.core.exceptions import LDAPOperationResult

from moorage.core.secret import SecretText

from .connection import (
    CONNECT_TIMEOUT,
    ConnectionFailed,
    anonymous,
    bound,
    certificate_expiry,
    endpoint,
    without_userinfo,
)
from .result import PROBE_AT as PROBE_AT
from .result import ProbeResult
from .search import search
from .target import Target

PENDING: Final = ProbeResult("Unknown", "ProbePending", "the directory has not answered yet")
_log = structlog.get_logger("moorage.directory")


async def refused(target: Target) -> ProbeResult | None:
    """Return a failure if no address accepts a connection, without using a thread.

    Return None if one does, or if a host name needs resolving, which could block.
    """
    loop = asyncio.get_running_loop()
    failures = []
    for url in target.urls:
        try:
            host, port, _ = endpoint(target, url)
            ip_address(host)
        except ValueError:
            return None
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT):
                transport, _ = await loop.create_connection(asyncio.Protocol, host, port)
        except OSError as error:
            why = os.strerror(error.errno) if error.errno else "timed out"
            message = f"{without_userinfo(url)}: {why}"
            failure = ProbeResult("False", "AddressUnreachable", message, timed_out=not error.errno)
            failures.append(replace(failure, connection_refused=isinstance(error, ConnectionRefusedError)))
        else:
            transport.abort()
            return None
    return _combined(failures, []) if failures else None


def probe(target: Target) -> ProbeResult:
    """Probe every address. Blocks for up to a few seconds per address.

    Only the first server that responds gets the password, so that a probe costs at most one failed bind.
    """
    tried = []
    for url in target.urls:
        tried.append(_probe(target, url))
        if not tried[-1].is_not_connected:
            break
    if not tried:
        return ProbeResult("Unknown", "ProbeNotPossible", "no address is declared")

    return _combined(tried, [_probe(target, url, is_standby=True) for url in target.urls[len(tried) :]])


def probe_anonymously(url: str, *, start_tls: bool) -> ProbeResult:
    """Find out whether a server responds. No credential is sent, so its certificate is not verified."""
    target = Target(
        (url,), start_tls, verify=False, ca=None, user="", password=SecretText(""), base="", query="", subtree=False
    )
    return _guarded(lambda: _probe(target, url, is_standby=True))


def _combined(tried: list[ProbeResult], standbys: list[ProbeResult]) -> ProbeResult:
    """Combine the probe results of several addresses into one.

    The last address that was tried decides, and the message also reports the others.
    """
    found = tried[-1]
    if found.is_not_connected:
        # Keystone may reach an address that the operator cannot.
        found = replace(found, impact=min(item.impact for item in tried))
    elif found.responds and any(item.silent for item in tried):
        # Keystone's timeouts do not cover a TLS handshake, so it may never get to the server that works.
        found = replace(found, status="False", reason="AddressUnreachable")

    results = tried + standbys
    silent = tuple(url for item in results for url in item.silent)
    return replace(
        found,
        message="; ".join(item.message for item in results),
        silent=silent,
        timed_out=any(item.timed_out for item in tried),
        certificate_expiry=min((item.certificate_expiry for item in results if item.certificate_expiry), default=None),
    )


def _probe(target: Target, url: str, *, is_standby: bool = False) -> ProbeResult:
    try:
        with anonymous(target, url) if is_standby else bound(target, url) as connection:
            expiry = certificate_expiry(connection)
            result = _ping(connection, url) if is_standby else search(connection, target, without_userinfo(url))
            return replace(result, certificate_expiry=expiry, server=replace(target, urls=(url,)))
    except ConnectionFailed as failure:
        return failure.result


def _ping(connection: Connection, url: str) -> ProbeResult:
    """Read the root entry without a bind. A refusal is a response too."""
    with suppress(LDAPOperationResult):
        connection.search("", "(objectClass=*)", BASE)
    return ProbeResult("True", "DirectoryAnswers", f"{without_userinfo(url)}: responds")


async def run_probe(target: Target) -> ProbeResult:
    return await refused(target) or await _in_thread(partial(probe, target))


async def _in_thread(work: Callable[[], ProbeResult]) -> ProbeResult:
    """Run in a daemon thread, so that a hanging directory cannot delay shutdown."""
    loop = asyncio.get_running_loop()
    result: asyncio.Future[ProbeResult] = loop.create_future()

    def settle(found: ProbeResult) -> None:
        if not result.done():
            result.set_result(found)

    def run() -> None:
        found = _guarded(work)
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(settle, found)

    threading.Thread(target=run, name="directory-probe", daemon=True).start()
    return await result


def _guarded(work: Callable[[], ProbeResult]) -> ProbeResult:
    try:
        return work()
    except Exception as error:  # noqa: BLE001  a library error must not fail the reconcile
        at = extract_tb(error.__traceback__)[-1]  # a full traceback is slow, and its locals contain the password
        _log.warning("directory_probe_broke", error=type(error).__name__, at=f"{at.filename}:{at.lineno}")
        return ProbeResult(
            "Unknown", "ProbeNotPossible", "the check failed unexpectedly; see Moorage's log on standard error"
        )
