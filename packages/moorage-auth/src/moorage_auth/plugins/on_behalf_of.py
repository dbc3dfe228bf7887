"""The `v4onbehalfof` plugin."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from keystoneauth1 import exceptions
from keystoneauth1.session import Session

from moorage_auth.exceptions import OperationExpired, Unavailable
from moorage_auth.transport import Json

from .base import DelegationPlugin
from .credentials import Credentials

LOG = logging.getLogger(__name__)
TOKEN_TYPES = {
    "keystone": "urn:openstack:params:oauth:token-type:keystone",
    "access_token": "urn:ietf:params:oauth:token-type:access_token",
}


class OnBehalfOf(DelegationPlugin):
    """Exchange a user's token, then exchange each result again before it expires."""

    def __init__(
        self,
        auth_url: str,
        *,
        token: str,
        domain_id: str,
        token_type: str | None = None,
        audience: str | Sequence[str] | None = None,
        scope: str | Sequence[str] | None = None,
        svid_cert: str | None = None,
        svid_key: str | None = None,
        bundle: str | None = None,
        workload_api_socket: str | None = None,
    ) -> None:
        credentials = Credentials(svid_cert, svid_key, bundle, workload_api_socket)
        super().__init__(auth_url, domain_id, credentials, audience, scope)
        self._subject = token
        self._subject_type = TOKEN_TYPES.get(token_type or "keystone", token_type)
        if self._subject_type not in TOKEN_TYPES.values():
            raise exceptions.OptionError("token_type: must be keystone or access_token")

    @contextmanager
    def keep_alive(self, session: Session) -> Iterator[None]:
        """Exchange now and renew in the background, for work that may send no request for a whole token lifetime."""
        self.get_access(session)
        stop = threading.Event()
        thread = threading.Thread(target=self._renew_until, args=(session, stop), name="token-renewal", daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    def keep_alive_while(self, session: Session, is_needed: Callable[[], bool]) -> None:
        """Renew in the background, for work that continues in another thread. `is_needed` runs before each renewal."""
        arguments = (session, threading.Event(), is_needed)
        threading.Thread(target=self._renew_until, args=arguments, name="token-renewal", daemon=True).start()

    def _renew_until(
        self, session: Session, stop: threading.Event, is_needed: Callable[[], bool] = lambda: True
    ) -> None:
        while not stop.wait(max(self._next_request_at - time.time(), 0.1)) and is_needed():
            try:
                self.get_access(session)
            except Unavailable as error:
                LOG.warning("Cannot renew the on-behalf-of token yet: %s", error)
            except exceptions.HttpError as error:
                LOG.warning("Stopped renewing the on-behalf-of token: %s", error)
                return

    def _form(self) -> Json:
        # An expired token cannot be exchanged, but the user's original token may still be valid.
        renewing = time.time() < self._expires_at
        return {
            "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange",
            "subject_token": self._last_token if renewing else self._subject,
            "subject_token_type": TOKEN_TYPES["access_token"] if renewing else self._subject_type,
        }

    def _refusal(self, status: int, body: Json) -> exceptions.HttpError:
        if body.get("error") == "invalid_grant" and self._last_token and time.time() >= self._expires_at:
            message = f"The on-behalf-of token expired and cannot be replaced: {body.get('error_description')}"
            return OperationExpired(message, details="invalid_grant", http_status=status)
        return super()._refusal(status, body)

    def get_cache_id_elements(self) -> dict[str, str | None]:
        return {**super().get_cache_id_elements(), "token": self._subject}
