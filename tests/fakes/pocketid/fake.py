"""The fake Pocket-ID's state and options, and methods that let tests bypass its API.

    fake = Fake(version="2.14.0")
    with running(fake) as url: ...

It reproduces responses recorded from Pocket-ID 2.14 and, depending on the version, the known behaviour of newer
releases. It has no passkeys, email, LDAP, device flow or SCIM synchronisation.
"""

from __future__ import annotations

import re
from collections import deque
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from tests.fakes.idp.keys import kept

from .clock import SECOND, Clock
from .configuration import DEFAULTS
from .faults import Faults, Journal
from .jose import InvalidToken, verify
from .limiter import Limiter
from .listing import sorted_page
from .model import STATIC_OWNER, ApiKey, Client, Group, Secret, Store, User, digest, new_id
from .serializers import Serializer
from .tokens import Issued

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .exchange import Request
    from .logins import Interaction

API_KEY = "fake-static-api-key-0123456789"
NEWEST = (2, 17)
_VERSION = re.compile(r"v?(\d+)\.(\d+)")


class Fake:
    """One server.

    Args:
        version: the reported version, which also selects features (the newest if it cannot be parsed).
        level: the feature level, if different from `version`.
        zone_minutes: the time zone offset.
        limited: whether the rate limiter is on.
    """

    def __init__(
        self,
        version: str = "2.14.0",
        *,
        level: tuple[int, int] | None = None,
        api_key: str = API_KEY,
        app_url: str = "",
        zone_minutes: int = 0,
        limited: bool = False,
        config: Mapping[str, str] | None = None,
        seed: int = 0,
    ) -> None:
        self.api_key, self.app_url = api_key, app_url
        self.store, self.clock, self.key = Store(), Clock(zone_minutes), kept()
        self.serialize = Serializer(self.store, self.clock, NEWEST, seed)
        self.faults, self.journal, self.limiter, self.issued = Faults(), Journal(), Limiter(limited), Issued()
        self.config = {**DEFAULTS, "autoCreateOidcClientSecret": "true", **(config or {})}
        self.select_page = sorted_page
        """Sorts and slices every list. A test may replace it with a real database."""
        self.ui_config_disabled = False
        self.insecure_callbacks = True
        self.logos: dict[str, str] = {}
        """The download result for each URL; see `logos`."""
        self.downloads: list[str] = []
        """URLs that the server was told to download."""
        self.documents: dict[str, dict[str, Any]] = {}
        """Client metadata documents by URL."""
        self.issued_secrets: dict[str, list[str]] = {}
        """Every secret received or returned, by client, to check that retired ones fail. The store has only hashes."""
        self.forced_prefixes: deque[str] = deque()
        """How the next generated secrets begin."""
        self.refuse_first = 0
        """The number of static-key requests still to reject with 401, as can happen to concurrent first requests."""
        self.interactions: dict[str, Interaction] = {}
        self.pushed: dict[str, Mapping[str, str]] = {}
        self._suffix = new_id()[:6]
        self.upgrade(version, level)

    def upgrade(self, version: str, level: tuple[int, int] | None = None) -> None:
        """Change the server version, keeping the data."""
        found = _VERSION.match(version)
        self.version = version
        self.level = level or ((int(found[1]), int(found[2])) if found else NEWEST)
        self.serialize.level = self.level

    def directory_manages(self, row: User | Group) -> bool:
        return row.ldap_id is not None and self.config["ldapEnabled"] == "true"

    def config_keys(self) -> tuple[str, ...]:
        """The configuration's keys at this version."""
        return tuple(DEFAULTS) + (("autoCreateOidcClientSecret",) if self.level >= (2, 17) else ())

    # --- authentication

    def identify(self, request: Request) -> tuple[User | None, str]:
        """Return the caller and the method (`static`, `key` or `session`), or (None, "") if unauthenticated."""
        key = request.headers.get("x-api-key", "")
        if key and key == self.api_key:
            if self.refuse_first:
                self.refuse_first -= 1
                return None, ""
            return self._static_owner(), "static"
        existing = (
            next((item for item in self.store.keys.values() if item.digest == digest(key)), None) if key else None
        )
        if existing is not None:
            return self.store.users.get(existing.owner), "key"
        return self._by_session(request.bearer)

    def _static_owner(self) -> User:
        """The key's owner, created on first use."""
        if STATIC_OWNER not in self.store.users:
            named = {"username": f"static-api-user-{self._suffix}", "firstName": "Static API User", "lastName": ""}
            settings = named | {
                "displayName": "Static API User",
                "email": None,
                "locale": None,
                "isAdmin": True,
                "disabled": False,
                "emailVerified": False,
            }
            self.store.users[STATIC_OWNER] = User(STATIC_OWNER, settings)
        return self.store.users[STATIC_OWNER]

    def _by_session(self, token: str) -> tuple[User | None, str]:
        try:
            claims = verify(token, [self.key.jwk])
        except InvalidToken:
            return None, ""
        if claims.get("type") != "session" or claims["exp"] * SECOND <= self.clock.now():
            return None, ""
        return self.store.users.get(claims["sub"]), "session"

    def session_token(self, user: User) -> str:
        """Issue a session token that is valid for an hour."""
        now = self.clock.now() // SECOND
        return self.key.jwt(
            {
                "sub": user.id,
                "iss": self.app_url,
                "aud": [self.app_url],
                "iat": now,
                "exp": now + 3600,
                "jti": new_id(),
                "amr": ["otp"],
                "type": "session",
            }
        )

    # --- direct access for tests

    def place_legacy_secret(self, client: str, value: str) -> str:
        """Add a secret without a prefix, as the upgrade from single-secret versions does, and return its ID."""
        secret = Secret(digest(value), "", self.clock.now())
        self.store.clients[client].secrets.append(secret)
        self.issued_secrets.setdefault(client, []).append(value)
        return secret.id

    def place_cimd_client(self, url: str, name: str, callbacks: list[str], description: str = "") -> None:
        """Add a metadata-document client, as its first authorization would."""
        plain = {
            "name": name,
            "description": description,
            "callbackURLs": callbacks,
            "logoutCallbackURLs": [],
            "isPublic": True,
            "pkceEnabled": True,
            "requiresReauthentication": False,
            "requiresPushedAuthorizationRequests": False,
            "skipConsent": False,
            "launchURL": None,
            "isGroupRestricted": False,
            "accessTokenDurationMinutes": 60,
            "refreshTokenDurationMinutes": 43200,
            "backchannelLogoutURL": "",
            "federatedIdentities": [],
        }
        self.store.clients[url] = Client(url, plain, type="cimd", created=self.clock.now())

    def plain_key(self) -> str:
        """A valid API key of a user who is no administrator."""
        user, token = User(new_id(), {**self._static_owner().settings, "username": "plain", "isAdmin": False}), new_id()
        key = ApiKey(user.id, digest(token), "plain", None, "2099-01-01T00:00:00Z", self.clock.now())
        self.store.users[user.id], self.store.keys[key.id] = user, key
        return token

    def authenticates(self, client: str, value: str) -> bool:
        """Return whether the value is an active secret of the client, without an HTTP request."""
        existing = self.store.clients.get(client)
        now = self.clock.now()
        return existing is not None and any(
            item.digest == digest(value) and item.active(now) for item in existing.secrets
        )

    def age_secret(self, client: str, id: str, seconds: float) -> None:
        """Make a secret older than it is."""
        existing = self.store.clients[client].secrets
        existing[:] = [
            replace(item, created=item.created - int(seconds * SECOND)) if item.id == id else item for item in existing
        ]
