"""Credentials for the API server: tokens, token files, passwords and exec plugins.

Tokens, keys and a plugin's standard output must never be logged.
"""

import asyncio
import base64
import json
import os
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from pathlib import Path
from typing import Any, Protocol

from moorage.core.errors import TransportError
from moorage.core.secret import SecretText
from moorage.core.timestamps import utc_now
from moorage.process.files import SMALL_FILE, read_limited

from .tls import NO_SECRET

_SKEW = 10.0
"""Renew a credential this many seconds before it expires."""


@dataclass(frozen=True, slots=True)
class Credential:
    """Authenticates one request. Only exec plugins set `certificate` and `key` (PEM)."""

    authorization: SecretText = NO_SECRET
    certificate: str = ""
    key: SecretText = NO_SECRET


class Credentials(Protocol):
    async def current(self) -> Credential:
        """Return the credential for the next request, or raise TransportError."""
        ...

    def refused(self) -> bool:
        """Drop the cached credential after a 401. Return whether the next one may differ."""
        ...


@dataclass(frozen=True)
class Fixed:
    """A token, a password or nothing (client certificates need no header)."""

    authorization: SecretText = NO_SECRET

    async def current(self) -> Credential:
        return self._credential

    def refused(self) -> bool:
        return False

    @cached_property
    def _credential(self) -> Credential:
        return Credential(self.authorization)


def bearer(token: str) -> SecretText:
    return SecretText(f"Bearer {token}")


def basic(user: str, password: str) -> SecretText:
    return SecretText("Basic " + base64.b64encode(f"{user}:{password}".encode()).decode())


@dataclass
class TokenFile:
    """A token file that is renewed externally, such as a bound ServiceAccount token. Reread every `period` seconds."""

    path: Path
    period: float = 60.0
    clock: Callable[[], float] = time.monotonic
    _read_at: float = field(default=float("-inf"), init=False)
    _credential: Credential = field(default=Credential(), init=False)

    async def current(self) -> Credential:
        if self.clock() - self._read_at >= self.period:
            self._read()
        return self._credential

    def _read(self) -> None:
        try:
            token = read_limited(self.path, SMALL_FILE).decode().strip()
        except OSError as error:
            if self._credential.authorization:
                return
            raise TransportError(str(self.path), f"the token file cannot be read: {error.strerror}") from error
        if token:
            self._credential = Credential(bearer(token))
            self._read_at = self.clock()
        elif not self._credential.authorization:
            raise TransportError(str(self.path), "the token file is empty")

    def refused(self) -> bool:
        self._read_at = float("-inf")
        return True


@dataclass(frozen=True, slots=True)
class ExecSpec:
    """`users[].user.exec` of a kubeconfig."""

    command: str
    args: tuple[str, ...] = ()
    env: Mapping[str, str] = field(default_factory=dict)
    api_version: str = "client.authentication.k8s.io/v1"
    cluster: Mapping[str, Any] | None = None
    install_hint: str = ""
    timeout: float = 60.0


@dataclass
class ExecPlugin:
    """Credentials printed by a command (`aws eks get-token`, `gke-gcloud-auth-plugin`, `kubelogin`).

    Source: KEP-541, client.authentication.k8s.io ExecCredential.
    """

    spec: ExecSpec
    now: Callable[[], datetime] = utc_now
    _credential: Credential | None = field(default=None, init=False)
    _expires: datetime | None = field(default=None, init=False)
    _lock: asyncio.Lock = field(default_factory=asyncio.Lock, init=False)

    async def current(self) -> Credential:
        async with self._lock:
            if self._credential is None or self._is_stale():
                status = await self._run()
                self._credential, self._expires = _credential_of(status, self.spec.command)
            return self._credential

    def _is_stale(self) -> bool:
        return self._expires is not None and (self._expires - self.now()).total_seconds() < _SKEW

    def refused(self) -> bool:
        self._credential = None
        return True

    async def _run(self) -> Mapping[str, Any]:
        name = self.spec.command
        try:
            process = await asyncio.create_subprocess_exec(
                name,
                *self.spec.args,
                env={**os.environ, **self.spec.env, "KUBERNETES_EXEC_INFO": self._info()},
                stdin=asyncio.subprocess.DEVNULL,
                stdout=asyncio.subprocess.PIPE,
                stderr=None,  # as in kubectl: plugins print login prompts and their errors there
            )
        except OSError as error:
            hint = self.spec.install_hint.strip().rstrip(".")
            raise TransportError(name, f"the credential plugin cannot be started: {error.strerror}", hint) from error
        output = await _output_of(process, self.spec)
        return _status_of(output, self.spec)

    def _info(self) -> str:
        spec: dict[str, Any] = {"interactive": False}
        if self.spec.cluster is not None:
            spec["cluster"] = dict(self.spec.cluster)
        return json.dumps({"apiVersion": self.spec.api_version, "kind": "ExecCredential", "spec": spec})


async def _output_of(process: asyncio.subprocess.Process, spec: ExecSpec) -> bytes:
    try:
        async with asyncio.timeout(spec.timeout):
            output, _ = await process.communicate()
    except TimeoutError as error:
        raise TransportError(spec.command, f"the credential plugin timed out after {spec.timeout:g}s") from error
    finally:
        # Kill the plugin and close the pipe. After `kill` alone, `wait` blocks while any child holds the pipe open.
        process._transport.close()  # type: ignore[attr-defined]
        await process.wait()
    if process.returncode:
        raise TransportError(spec.command, f"the credential plugin failed with exit code {process.returncode}")
    return output


def _status_of(output: bytes, spec: ExecSpec) -> Mapping[str, Any]:
    try:
        document = json.loads(output)
        status = document["status"]
        matches = document["apiVersion"] == spec.api_version and isinstance(status, dict)
    except ValueError, KeyError, TypeError:
        matches = False
    if not matches:
        raise TransportError(spec.command, f"the credential plugin printed no ExecCredential of {spec.api_version}")
    return status  # type: ignore[no-any-return]


def _credential_of(status: Mapping[str, Any], command: str) -> tuple[Credential, datetime | None]:
    token = status.get("token") or ""
    certificate = status.get("clientCertificateData") or ""
    if not token and not certificate:
        raise TransportError(command, "the credential plugin returned neither a token nor a certificate")
    header = bearer(token) if token else SecretText("")
    credential = Credential(header, certificate, SecretText(status.get("clientKeyData") or ""))
    stamp = status.get("expirationTimestamp")
    if not stamp:
        return credential, None
    try:
        return credential, datetime.fromisoformat(stamp)
    except ValueError as error:
        raise TransportError(command, f"expirationTimestamp {stamp!r} is not an RFC 3339 time") from error
