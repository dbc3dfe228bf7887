"""The service's own Keystone account: its client and the permissions it needs."""

import asyncio
import ssl
import time
import uuid
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Any, Final, Literal

import structlog

from moorage.core.errors import InputError
from moorage.core.secret import SecretText, whitespace_hint
from moorage.delegation import metrics
from moorage.delegation.clock import KeystoneClock
from moorage.delegation.config import KeystoneOptions, read_secret
from moorage.delegation.errors import Unavailable
from moorage.delegation.models import utcnow
from moorage.http.client import Calls
from moorage.http.tls import client_context
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.openstack.identity.errors import Forbidden, IdentityError, NotFound, Unauthorized
from moorage.openstack.identity.requests import Response, member, quoted
from moorage.openstack.identity.tokens import Token

from .login_wait import LoginWait

REQUIRED_READS: Final = {
    "identity:get_user": "/users/{id}",
    "identity:get_domain": "/domains/{id}",
    "identity:get_project": "/projects/{id}",
    "identity:list_role_assignments": "/role_assignments?user.id={id}",
    "identity:list_role_inference_rules": "/role_inferences",
    "identity:list_roles": "/roles?name={id}",
    "identity:list_domain_roles": "/roles?domain_id={id}",
    "identity:list_services": "/services?type={id}",
    "identity:list_endpoints": "/endpoints?service_id={id}",
    "identity:list_endpoints_for_project": "/OS-EP-FILTER/projects/{id}/endpoints",
    "identity:list_groups_for_user": "/users/{id}/groups",
    "identity:get_application_credential": "/users/{id}/application_credentials/{id}",
    "identity:list_revoke_events": "/OS-REVOKE/events?since=9999-01-01",
}
"""Keystone policy rules, each with a cheap request that it guards."""
RETRY_REFUSED: Final = timedelta(minutes=15)
"""Long, because Keystone can lock an account after a few failed logins of all nodes together."""
RETRY_ONCE: Final = timedelta(seconds=45)
"""One early retry of a password that has worked, because a briefly disabled account looks like a wrong password."""
RETRY_SOON: Final = timedelta(seconds=5)
"""For refusals that cannot lock the account."""
_REVOCATION_SECONDS: Final = 1
"""A password change also revokes the tokens that are issued later in the same second."""
_PASSWORD_OPTION: Final = "keystone.password_file"  # noqa: S105  the name of an option
_log = structlog.get_logger(__name__)


def tls_context(options: KeystoneOptions) -> ssl.SSLContext | None:
    try:
        return client_context(cafile=options.ca_file) if options.ca_file else None
    except OSError:
        raise InputError("keystone.ca_file", "cannot be loaded", "Use a readable file of PEM certificates") from None


class Account(Identity):
    """A client that reads the password file before each login, so that the password can change while it runs."""

    _LOGIN_HEADERS = (("Connection", "close"),)  # so that a load balancer does not show only one Keystone's clock

    def __init__(self, options: KeystoneOptions, http: Calls) -> None:
        self._path = options.password_file
        # No domain scope: Keystone shows a domain reader no roles in other domains, which looks like role loss.
        login = Login(
            options.auth_url,
            options.username,
            read_secret(self._path, _PASSWORD_OPTION),
            user_domain=options.user_domain_name,
            project=options.project_name,
            project_domain=options.project_domain_name,
        )
        # `_log_in` delays retries itself, because only it notices a new password.
        super().__init__(http, login, Tokens(utcnow, refusal=timedelta()), _count, tls_context(options))
        self._in_file = login.password
        self._modified = 0
        self._accepted: SecretText | None = None
        self._retry_at: dict[SecretText, datetime] = {}
        self._can_be_locked = True
        self.login_wait: LoginWait | None = None
        self.clock = KeystoneClock()

    async def read_lockout_exemption(self) -> None:
        user_id = (await self._token()).grounds[0]
        user = member(await self.call("GET", f"/users/{quoted(user_id)}"), "user")
        self._can_be_locked = not (user.get("options") or {}).get("ignore_lockout_failure_attempts")

    async def _send(self, method: str, path: str, **options: Any) -> Response:
        """Read Keystone's clock from each token that it issues."""
        sent_at = time.monotonic()
        response = await super()._send(method, path, **options)
        if response.status == 201:
            with suppress(LookupError, TypeError, ValueError):
                self.clock.record(datetime.fromisoformat(response.body["token"]["issued_at"]).timestamp(), sent_at)
        return response

    async def _log_in(self) -> Token:
        """Try the file's password, then the last accepted one, since the file may change before Keystone does."""
        self._read_file()
        passwords = [password for password in (self._in_file, self._accepted) if password]
        for password in passwords:
            if token := await self._try_password(password):
                if self.login_wait:
                    self.login_wait.clear()
                return token

        retry_at = min(self._retry_at.get(password, utcnow()) for password in passwords)
        if self.login_wait:
            self.login_wait.publish(retry_at)
        problem = f"refused; it is repeated when {_PASSWORD_OPTION} changes, or at {retry_at.isoformat()}"
        raise Unauthorized("login at Keystone", problem, 401)

    async def _try_password(self, password: SecretText) -> Token | None:
        if password in self._retry_at and utcnow() < self._retry_at[password]:
            return None
        if self._accepted not in (None, password):
            await asyncio.sleep(_REVOCATION_SECONDS)
        self._password = password

        # Keystone refuses a missing role and a wrong password alike, and only the latter counts toward a lockout. A
        # login without a scope tells them apart. It comes first, so that a wrong password is sent only once.
        credentials = {"auth": self._credentials()["auth"] | {"scope": "unscoped"}}
        response = await self._send("POST", "/auth/tokens", body=credentials)
        if response.status == 401:
            self._delay(password, "credentials")
            return None

        try:
            token = await super()._log_in()
        except Unauthorized:
            self._delay(password, "scope")
            return None

        self._accepted = password
        self._retry_at.clear()  # a login also resets Keystone's count of failures
        return token

    def _delay(self, password: SecretText, cause: Literal["credentials", "scope"]) -> None:
        if cause == "scope" or not self._can_be_locked:
            delay = RETRY_SOON
        elif password == self._accepted == self._in_file and password not in self._retry_at:
            delay = RETRY_ONCE
        else:
            delay = RETRY_REFUSED

        self._retry_at[password] = utcnow() + delay
        _log.warning("keystone_login_refused", cause=cause, option=_PASSWORD_OPTION, in_file=password == self._in_file)
        if cause == "credentials" and (hint := whitespace_hint(password)):
            _log.warning("keystone_password_has_whitespace", option=_PASSWORD_OPTION, hint=hint)

    def _read_file(self) -> None:
        with suppress(InputError, OSError):  # the file may be missing or empty while it is replaced
            modified = self._path.stat().st_mtime_ns
            self._in_file = read_secret(self._path, _PASSWORD_OPTION)
            if modified != self._modified:
                # A new password suggests that the refused one is outdated, so that one gets no early retry.
                outdated = self._retry_at.keys() - {self._in_file}
                self._retry_at = dict.fromkeys(outdated, utcnow() + RETRY_REFUSED)
            self._modified = modified


def _count(method: str) -> None:
    metrics.KEYSTONE_REQUESTS.labels(method).inc()


async def check_account(client: Identity) -> None:
    """Raise InputError if the account cannot log in or lacks a permission, and Unavailable if Keystone is down."""
    denied = []
    for rule, path in REQUIRED_READS.items():
        try:
            await client.call("GET", path.format(id=uuid.uuid4().hex))
        except NotFound:
            continue
        except Forbidden:
            denied.append(rule)
        except Unauthorized:
            fix = "Check password_file, and that the account has a role on the system or on project_name"
            raise InputError("keystone.username", "Keystone refused the login", fix) from None
        except IdentityError as error:
            raise Unavailable("Keystone", f"keystone.auth_url: {error}") from None
    if denied:
        fix = "Give it the reader and service roles on the system, or allow these rules in Keystone's policy"
        raise InputError("keystone.username", f"the account is denied {', '.join(denied)}", fix)

    if isinstance(client, Account):
        with suppress(IdentityError, LookupError):  # the account is then treated as one that can be locked
            await client.read_lockout_exemption()
