"""The fake Pocket-ID's state and options, and methods that let tests bypass its API.

    fake = Fake(version="3.6.0")
    with running(fake) as url: ...

It reproduces responses recorded from Pocket-ID 2.14. What newer releases changed, up to 3.6, was read in their source.
It has no passkeys, email, LDAP or SCIM synchronisation, and only starts a device flow.
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from tests.fakes.idp.keys import kept

from . import versions
from .clock import SECOND, Clock
from .configuration import DEFAULTS, DEFAULTS_OF_V3
from .faults import Faults, Journal
from .limiter import Limiter
from .listing import sorted_page
from .migration import check_start, migrate
from .model import (
    ADMIN_SCOPES,
    BUILT_IN_API,
    STATIC_OWNER,
    Api,
    ApiKey,
    Client,
    Grant,
    Group,
    Secret,
    Store,
    User,
    built_in_api,
    digest,
    new_id,
)
from .secrets import MARK
from .serializers import Serializer
from .tokens import Issued
from .versions import NEWEST, V3, Level, admin_path, level_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from .logins import Interaction

API_KEY = "fake-static-api-key-0123456789"


class Fake:
    """One server.

    Args:
        version: the reported version, which also selects features (the newest if it cannot be parsed).
            Without it, the test's `pocketid` marker or the suite's default decides.
        level: the feature level, if different from `version`.
        zone_minutes: the time zone offset.
        limited: whether the rate limiter is on.
    """

    def __init__(
        self,
        version: str = "",
        *,
        level: Level | None = None,
        api_key: str = API_KEY,
        app_url: str = "",
        zone_minutes: int = 0,
        limited: bool = False,
        config: Mapping[str, str] | None = None,
        seed: int = 0,
    ) -> None:
        self.api_key, self.app_url = api_key, app_url
        self.version = version or versions.default
        self.level = level or level_of(self.version) or NEWEST
        self.store, self.clock, self.key = Store(), Clock(zone_minutes), kept()
        self.serialize = Serializer(self.store, self.clock, self.level, seed)
        self.faults, self.journal, self.limiter, self.issued = Faults(), Journal(), Limiter(limited), Issued()
        self.config = {**DEFAULTS_OF_V3, **DEFAULTS, "autoCreateOidcClientSecret": "true", **(config or {})}
        """The settings of all versions. One that 3.0 only renamed is under its old name."""
        self.select_page = sorted_page
        """Sorts and slices every list. A test may replace it with a real database."""
        self.ui_config_disabled = False
        self.insecure_callbacks = self.level < V3
        """ALLOW_INSECURE_CALLBACK_URLS, whose default changed in 3.0."""
        self.checks_openapi = True
        """A test that sends wrong requests on purpose turns this off."""
        self.migrated = False
        """Whether an upgrade has crossed to version 3."""
        self.web_ui = True
        """Whether the build has the web UI, as every release does. It answers requests that have no route."""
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
        self._built_in_api = built_in_api()

    def upgrade(self, version: str, level: Level | None = None) -> None:
        """Change the server version. The data stays, and is migrated when the version crosses to 3.

        Raises:
            CannotStart: the real server would exit on this data.
        """
        before = self.level
        self.version, self.level = version, level or level_of(version) or before
        self.serialize.level = self.level

        if before < V3 <= self.level:
            self.migrated, self.insecure_callbacks = True, False
            migrate(self)
            check_start(self)

    def at_least(self, version: str) -> None:
        """Upgrade to a version unless the server is newer, for a test that needs one of its features."""
        if self.level < (level_of(version) or NEWEST):
            self.upgrade(version)

    def path(self, target: str) -> str:
        """This version's path of an administrative target, such as `clients/wiki`."""
        return admin_path(self.level, target)

    @property
    def built_in_api(self) -> Api:
        """Pocket-ID's own API, which only 3.x serves."""
        self._built_in_api.resource = f"{self.app_url}/api"
        return self._built_in_api

    @property
    def apis(self) -> dict[str, Api]:
        """The APIs that this version serves, by ID."""
        return ({BUILT_IN_API: self.built_in_api} if self.level >= V3 else {}) | self.store.apis

    @property
    def client_noun(self) -> str:
        return "Client" if self.level >= V3 else "OIDC client"

    def directory_manages(self, row: User | Group) -> bool:
        return row.ldap_id is not None and self.config["ldapEnabled"] == "true"

    # --- authentication

    @property
    def session_cookie(self) -> str:
        """The name of the cookie that a login sets."""
        if self.level < V3:
            return "access_token"
        return "session_token" if self.app_url.startswith("http://") else "__Host-session_token"

    def static_owner(self) -> User:
        """The static key's user on 2.x, created on first use."""
        if STATIC_OWNER not in self.store.users:
            named = {"firstName": "Static API User", "displayName": "Static API User"}
            self.store.users[STATIC_OWNER] = User(STATIC_OWNER, _user(f"static-api-user-{self._suffix}", True) | named)
        return self.store.users[STATIC_OWNER]

    def session_token(self, user: User) -> str:
        """Start a session that lasts an hour. 2.x signs its token, and 3.x stores it."""
        if self.level >= V3:
            token = new_id()
            self.store.sessions[digest(token)] = (user.id, self.clock.now() + 3600 * SECOND)
            return token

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

    def prefix_of(self, secret: str) -> str:
        """The start of a client secret that the server lists."""
        marked = self.level >= (3, 3) and secret.startswith(MARK)
        return secret[: len(MARK) + 4] if marked else secret[:4]

    def create_no_first_secret(self) -> None:
        """Turn off the setting by which a new client gets a secret, so that the first one takes its own request."""
        self.config["autoCreateOidcClientSecret"] = "false"

    def place_legacy_secret(self, client: str, value: str) -> str:
        """Add a secret without a prefix, as the upgrade from single-secret versions does, and return its ID."""
        secret = Secret(digest(value), "", self.clock.now())
        self.store.clients[client].secrets.append(secret)
        self.issued_secrets.setdefault(client, []).append(value)
        return secret.id

    def place_cimd_client(self, url: str, name: str, callbacks: list[str], description: str = "") -> None:
        """Add a metadata-document client, as its first authorization would."""
        public = {"description": description, "callbackURLs": callbacks, "isPublic": True, "pkceEnabled": True}
        self.store.clients[url] = Client(url, _client(name) | public, type="cimd", created=self.clock.now())

    def plain_key(self) -> str:
        """A valid API key of a user who is no administrator."""
        return self._place_key(User(new_id(), _user("plain", False)), None)

    def scoped_key(self, scopes: Iterable[str]) -> str:
        """A valid API key of a new administrator, which has only these scopes on 3.x."""
        return self._place_key(User(new_id(), _user(f"admin-{new_id()[:6]}", True)), sorted(scopes))

    def _place_key(self, user: User, scopes: list[str] | None) -> str:
        token, name = new_id(), user.settings["username"]
        key = ApiKey(user.id, digest(token), name, None, "2099-01-01T00:00:00Z", self.clock.now(), scopes=scopes)
        self.store.users[user.id], self.store.keys[key.id] = user, key
        return token

    def grant_built_in_api(self, client: str, scopes: Iterable[str] = ADMIN_SCOPES) -> None:
        """Let a client call the built-in API as itself, as an administrator can on the admin page."""
        ids = {item.key: item.id for item in self.built_in_api.permissions}
        self.store.grants[BUILT_IN_API, client] = Grant(client=True, client_permissions={ids[key] for key in scopes})

    def place_admin_client(self, id: str, secret: str, scopes: Iterable[str] = ADMIN_SCOPES) -> None:
        """Add a confidential client with a secret and a grant on the built-in API."""
        self.store.clients[id] = Client(id, _client(id), created=self.clock.now())
        self.place_legacy_secret(id, secret)
        self.grant_built_in_api(id, scopes)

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


def _user(username: str, admin: bool) -> dict[str, Any]:
    names = {"username": username, "firstName": "", "lastName": "", "displayName": ""}
    return names | {"email": None, "locale": None, "isAdmin": admin, "disabled": False, "emailVerified": False}


def _client(name: str) -> dict[str, Any]:
    return {
        "name": name,
        "description": "",
        "callbackURLs": [],
        "logoutCallbackURLs": [],
        "isPublic": False,
        "pkceEnabled": False,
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
