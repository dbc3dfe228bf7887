"""Find out whether a client's headers reach Keystone as claims, without obtaining a token.

A temporary provider reads its issuer from the variable in question, and anonymous logins send a wrong issuer in the
matching header. Keystone responds with 403 if it saw the header, and with 401 if it did not. It also responds with 401
if the login method is off, so each route is first tried while the provider is disabled, which gives 403 on an open one.
"""

import re
import signal
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import product
from typing import Final, NamedTuple

from moorage.core.errors import RefusedError
from moorage.keystone.access.api import Api
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.errors import Forbidden

from .canary import Canary, delete, temporary_provider
from .collect import Progress
from .rules import rules_of
from .snapshot import HeaderResults, Snapshot

METHODS: Final = ("mapped", "openid", "saml2", "x509")
"""The login methods that evaluate a mapping. Each accepts any provider and protocol."""
MAX_SEPARATORS: Final = 6
"""Each separator doubles the number of spellings."""
_CHECKABLE: Final = re.compile(r"HTTP_[A-Za-z0-9][A-Za-z0-9_.-]{0,58}")
"""Keystone stores at most 64 characters."""
_STOP_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class _Route(NamedTuple):
    """A way to log in: through /auth/tokens, or through the provider's own path."""

    method: str
    is_provider_path: bool

    def __str__(self) -> str:
        return "the provider's auth path" if self.is_provider_path else f"/auth/tokens with the method {self.method}"

    def status(self, canary: Canary, header: str = "") -> int:
        if signal.sigpending() & _held_signals():
            raise KeyboardInterrupt
        headers = {header: "wrong-issuer"} if header else {}
        if self.is_provider_path:
            return canary.api.anonymous_status(f"{canary.path}/protocols/{self.method}/auth", headers, None)
        identity = {"methods": [self.method], self.method: {"identity_provider": canary.name, "protocol": self.method}}
        return canary.api.anonymous_status("/auth/tokens", headers, {"auth": {"identity": identity}})


def check_headers(api: Api, snapshot: Snapshot, progress: Progress) -> None:
    """Record the results in the snapshot. Also deletes the objects of an earlier check that was killed."""
    variables = header_variables(snapshot)
    with _deferred_stop():
        delete(api, snapshot.leftovers)
        snapshot.leftovers.clear()
        if not variables:
            progress("no rule relies on headers alone, so there is no header to check")
            return
        try:
            with temporary_provider(api, METHODS) as canary:
                snapshot.headers = _probe(canary, variables, progress)
        except Forbidden as error:
            raise RefusedError("--check-headers", error.why, "Run it as an administrator") from None
    for variable in variables:
        if variable not in snapshot.headers.arrived and variable not in snapshot.headers.stripped:
            snapshot.gaps.append(Gap("failed", f"header {variable}", "the check was inconclusive"))
    snapshot.gaps.append(Gap("skipped", "headers at Keystone's other addresses", f"only {api.url} was checked"))


def header_variables(snapshot: Snapshot) -> list[str]:
    """List the headers that a forged login would need: those of header-only rules, and their issuer."""
    rules = [rule for rule in rules_of(snapshot) if rule.needs_no_login]
    mappings = {rule.mapping for rule in rules}
    issuers = {item.get("remote_id_attribute") or "" for _, item in snapshot.routes() if item["mapping_id"] in mappings}
    return sorted(
        {name for rule in rules for name in rule.headers} | {name for name in issuers if name.startswith("HTTP_")}
    )


def spellings(variable: str) -> list[str]:
    """List the header names that become this variable. A proxy may strip one and pass another."""
    first, *words = variable.removeprefix("HTTP_").split("_")
    names = [
        first + "".join(map(str.__add__, joins, words, strict=False)) for joins in product("-_", repeat=len(words))
    ]
    return list(dict.fromkeys([*names, names[0].lower(), names[-1].lower(), names[0].title()]))


def _probe(canary: Canary, variables: Sequence[str], progress: Progress) -> HeaderResults:
    routes = [_Route(method, is_provider_path) for is_provider_path in (False, True) for method in METHODS]
    controls = {route: route.status(canary) for route in routes}
    canary.enable()
    open_routes = [route for route in routes if controls[route] == 403]
    # The web server may protect the provider's path, but /auth/tokens always reaches Keystone.
    is_conclusive = all(status in (401, 403) for route, status in controls.items() if not route.is_provider_path)

    arrived: dict[str, str] = {}
    stripped: set[str] = set()
    for done, variable in enumerate(variables):
        progress(f"checking header {variable} ({done + 1} of {len(variables)})")
        if not _CHECKABLE.fullmatch(variable) or variable.count("_") - 1 > MAX_SEPARATORS:
            continue

        statuses = set()
        for request, status in _attempts(canary, variable, open_routes):
            statuses.add(status)
            if status == 403:
                arrived[variable] = request
                break
        if is_conclusive and statuses <= {401}:
            stripped.add(variable)

    return HeaderResults(arrived, frozenset(stripped))


def _attempts(canary: Canary, variable: str, routes: Sequence[_Route]) -> Iterator[tuple[str, int]]:
    for method in dict.fromkeys(route.method for route in routes):
        canary.read_issuer_from(variable, method)
    for route in routes:
        if route.status(canary) != 401:  # a 403 would then say nothing about the header
            yield str(route), 0
            continue
        for header in spellings(variable):
            yield f"{header} at {route}", route.status(canary, header)


def _held_signals() -> set[signal.Signals]:
    return {number for number in _STOP_SIGNALS if signal.getsignal(number) != signal.SIG_IGN}


@contextmanager
def _deferred_stop() -> Iterator[None]:
    """Hold back Ctrl-C and SIGTERM, so that they interrupt neither a write nor the cleanup. They act afterwards."""
    before = signal.pthread_sigmask(signal.SIG_BLOCK, _held_signals())
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)
