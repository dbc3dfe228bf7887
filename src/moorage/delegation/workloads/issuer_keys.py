"""Keep the keys of the issuers that the operator lists. These are the only URLs that a workload login fetches."""

import asyncio
import math
import time
from contextlib import suppress
from typing import Any, Final

import aiohttp
import structlog
from pydantic import BaseModel, ValidationError

from moorage.core.errors import ExternalError, InputError
from moorage.delegation.config import WorkloadIssuer
from moorage.delegation.errors import ApiError, Unavailable
from moorage.http.endpoint import read_response
from moorage.http.errors import HttpError, translate_errors
from moorage.http.tls import client_context
from moorage.process.supervision import spawn

from .keys import load_key
from .models import PublicKey

MAX_KEY_SET_BYTES: Final = 256 * 1024
FETCH_TIMEOUT: Final = 5
MIN_FETCH_INTERVAL: Final = 10
REFRESH_AGE: Final = 300
MAX_AGE: Final = 3600
_log = structlog.get_logger(__name__)


class _KeySet(BaseModel):
    keys: list[dict[str, Any]]


def parse_key_set(content: bytes) -> dict[str, PublicKey]:
    """Return the usable keys by ID, or raise ValueError. An issuer may also publish keys for other purposes."""
    try:
        document = _KeySet.model_validate_json(content)
    except ValidationError:
        raise ValueError("the response is not a JSON Web Key Set") from None

    keys = {}
    for member in document.keys:
        with suppress(ValueError):
            key = PublicKey.model_validate(member)
            load_key(key)
            keys[key.kid] = key
    return keys


class IssuerKeys:
    """The last key set of one issuer, which is fetched when a login needs it."""

    def __init__(self, name: str, options: WorkloadIssuer) -> None:
        self._section = f"workload_issuer.{name}"
        self._url = options.jwks_uri
        try:
            self._tls = client_context(cafile=options.ca_file)
        except OSError as error:
            raise InputError(f"{self._section}.ca_file", str(error), "Supply CA certificates in PEM") from None

        self._keys: dict[str, PublicKey] = {}
        self._fetched_at = -math.inf
        self._attempted_at = -math.inf
        self._attempt: asyncio.Task[None] | None = None
        self._failure = ""

    async def find(self, kid: str) -> PublicKey | None:
        """Raise a 503 error if the keys are too old, or if `kid` may be a new key that could not be fetched."""
        is_throttled = False
        if kid not in self._keys or _age(self._fetched_at) >= REFRESH_AGE:
            attempt = self._start_attempt()
            is_throttled = attempt.done()
            # During an outage, logins with a known key do not wait for the next timeout.
            if not (self._failure and self._is_usable(kid)):
                await asyncio.wait([attempt])

        if self._is_usable(kid):
            return self._keys[kid]
        if self._failure:
            raise Unavailable("a workload issuer", self._failure)
        if is_throttled:  # not Unavailable, which is logged as an outage although anyone can cause this
            wait = max(1, math.ceil(MIN_FETCH_INTERVAL - _age(self._attempted_at)))
            message = "the issuer did not publish the token's key a few seconds ago; retry later"
            raise ApiError(503, "temporarily_unavailable", message, retry_after=wait)
        return None

    async def refresh(self) -> int:
        """Fetch the keys and return their number. On failure, keep the previous ones and raise ExternalError."""
        try:
            with translate_errors():
                keys = parse_key_set(await self._download())
        except (OSError, ValueError, HttpError) as error:
            reason = str(error).rstrip(".") or type(error).__name__
            raise ExternalError(f"{self._section}.jwks_uri", reason, "Check the URL, ca_file and the proxy") from None

        if not keys:  # a working issuer always has one
            self._failure = f"{self._section}.jwks_uri: has no key for RS256 or ES256"
            return 0

        self._keys = keys
        self._fetched_at = time.time()
        self._failure = ""
        return len(self._keys)

    async def close(self) -> None:
        if self._attempt:
            self._attempt.cancel()
            await asyncio.wait([self._attempt])

    def _is_usable(self, kid: str) -> bool:
        return kid in self._keys and _age(self._fetched_at) <= MAX_AGE

    def _start_attempt(self) -> asyncio.Task[None]:
        """Return the latest attempt, which all logins share. Anyone can cause one, so they are spaced out."""
        if self._attempt is None or (self._attempt.done() and _age(self._attempted_at) >= MIN_FETCH_INTERVAL):
            self._attempted_at = time.time()
            self._attempt = spawn(self._try_refresh(), "workload issuer keys")
        return self._attempt

    async def _try_refresh(self) -> None:
        try:
            await self.refresh()
        except ExternalError as error:
            if str(error) != self._failure:
                _log.warning("workload_issuer_unavailable", error=str(error))
            self._failure = str(error)

    async def _download(self) -> bytes:
        timeout = aiohttp.ClientTimeout(FETCH_TIMEOUT)
        async with (
            aiohttp.ClientSession(timeout=timeout, trust_env=True) as session,
            session.get(self._url, ssl=self._tls, allow_redirects=False) as response,
        ):
            if response.status != 200:
                raise ValueError(f"HTTP status {response.status}")
            return (await read_response(response, MAX_KEY_SET_BYTES)).body


def _age(moment: float) -> float:
    # A moment in the future, after the clock was set back, counts as old too.
    return abs(time.time() - moment)
