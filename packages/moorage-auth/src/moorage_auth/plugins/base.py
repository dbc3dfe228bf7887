"""Token requests, renewal and back-off, shared by both plugins."""

from __future__ import annotations

import abc
import dataclasses
import json
import logging
import random
import time
from collections.abc import Sequence
from typing import Any, NoReturn
from urllib.parse import quote

from keystoneauth1 import access, exceptions
from keystoneauth1.identity.base import BaseIdentityPlugin
from keystoneauth1.session import Session

from moorage_auth.exceptions import GrantDisabled, OperationExpired, Unavailable
from moorage_auth.transport import Json

from .credentials import Credentials, SvidRequests

LOG = logging.getLogger(__name__)
# Shares of a token's lifetime. The spread keeps the plugins of a restarted service from renewing together.
RENEWAL_WINDOW = (0.72, 0.88)
REFUSAL_MEMORY = 10
MAX_BACKOFF = 300
MAX_BLOCKING_WAIT = 5
ATTEMPTS = 3
_jitter = random.SystemRandom().uniform


class DelegationPlugin(BaseIdentityPlugin):
    auth_url: str

    def __init__(
        self,
        auth_url: str,
        domain_id: str,
        credentials: Credentials,
        audience: str | Sequence[str] | None,
        scope: str | Sequence[str] | None,
    ) -> None:
        super().__init__(credentials.endpoint(auth_url, "auth_url"))
        self._path = f"/v4/oauth2/{quote(domain_id, safe='')}/token"
        self._credentials = credentials
        self._requests = SvidRequests(credentials, self.auth_url + self._path)
        self._narrowing = {"audience": _words(audience), "scope": " ".join(_words(scope)) or None}
        self._last_token: str | None = None
        self._expires_at = 0.0
        self._next_request_at = 0.0
        self._failure: exceptions.HttpError | None = None

    @abc.abstractmethod
    def _form(self) -> Json:
        """The parameters that depend on the grant type."""

    def get_headers(self, session: Session, **_: Any) -> dict[str, str] | None:
        # auth_token reads the first header and external_oauth2_token the second.
        token = self.get_token(session)
        return {"X-Auth-Token": token, "Authorization": f"Bearer {token}"} if token else None

    def _needs_reauthenticate(self) -> bool:
        return self.auth_ref is None or time.time() >= min(self._next_request_at, self._expires_at)

    def get_auth_ref(self, session: Session, **_: Any) -> access.AccessInfo:
        """Request a token. During an outage, return the current one for as long as it is valid."""
        if self._failure and time.time() < self._next_request_at:
            raise self._failure.with_traceback(None)
        attempts = 0
        while True:
            attempts += 1
            try:
                return self._request_token(session)
            except Unavailable as error:
                delay = min(max(error.retry_after, 1), MAX_BACKOFF) * _jitter(1, 1.25)
                self._failure, self._next_request_at = error, time.time() + delay
                if self.auth_ref and time.time() < self._expires_at:
                    LOG.warning("Cannot renew the delegated token; using the current one: %s", error)
                    return self.auth_ref
                if not 0 < error.retry_after <= MAX_BLOCKING_WAIT or attempts == ATTEMPTS:
                    raise
                time.sleep(delay)
            except exceptions.HttpError as error:
                self.auth_ref = None
                self._failure, self._next_request_at = error, time.time() + REFUSAL_MEMORY
                raise

    def _request_token(self, session: Session) -> access.AccessInfo:
        with self._credentials.transport(self.auth_url, session) as transport:
            form = self._form() | self._narrowing
            started = time.time()
            status, body = self._requests.send(
                transport, lambda assertion: transport.request("POST", self._path, form=form | assertion)
            )
            if status != 200:
                raise self._refusal(status, body)
            token = body.get("access_token")
            lifetime = body.get("expires_in")
            if not isinstance(token, str) or not isinstance(lifetime, int):
                raise Unavailable("The token response lacks access_token or expires_in; check auth_url")
            description = transport.fail_over(lambda: transport.describe_token(token))
        if description is None:
            # If access was really lost, the next token request says why.
            raise Unavailable("The delegated token was rejected right after it was issued; try again")
        # The server counts from the start of the current second.
        lifetime = max(lifetime - 1, lifetime / 2)
        self._last_token = token
        self._expires_at = started + lifetime
        self._failure, self._next_request_at = None, started + lifetime * _jitter(*RENEWAL_WINDOW)
        self.auth_ref = access.create(body=description, auth_token=token)
        return self.auth_ref

    def _refusal(self, status: int, body: Json) -> exceptions.HttpError:
        code = body.get("error")
        description = str(body.get("error_description", "check auth_url"))
        if not isinstance(code, str):
            return Unavailable(f"{self.auth_url} did not answer as a token endpoint; check the URL", http_status=status)
        kind: type[exceptions.HttpError]
        if code == "grant_disabled":
            kind = GrantDisabled
        elif code == "invalid_grant" and "operation lifetime exhausted" in description.lower():
            kind = OperationExpired
        elif code in ("invalid_grant", "invalid_client", "unauthorized_client", "access_denied"):
            kind = exceptions.Unauthorized
        else:
            kind = exceptions.BadRequest
        return kind(f"{code}: {description}", details=code, http_status=status)

    def get_cache_id_elements(self) -> dict[str, str | None]:
        elements = {"token_url": self.auth_url + self._path, "narrowing": json.dumps(self._narrowing)}
        return {**elements, **dataclasses.asdict(self._credentials)}

    def get_auth_state(self) -> None:
        """Return None, so that delegated tokens are never exported to a keyring or cache."""

    def __getstate__(self) -> NoReturn:
        raise TypeError(f"{type(self).__name__} holds tokens and cannot be pickled; store its options instead")


def _words(value: str | Sequence[str] | None) -> list[str]:
    return value.replace(",", " ").split() if isinstance(value, str) else list(value or ())
