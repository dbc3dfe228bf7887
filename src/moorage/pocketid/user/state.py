"""Observed state and plans for a user. Login codes and tokens are wrapped in `SecretText`."""

import re
import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText
from moorage.core.timestamps import format_timestamp
from moorage.pocketid.lifecycle.managed_claims import desired_claims, sorted_claims
from moorage.pocketid.lifecycle.state import ExternalResourceState, RequestFailure, SharedPlan
from moorage.pocketid.rest.models import Claim, CreatedApiKey, User, nfc
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.restrictions import Consent, Restriction
from moorage.pocketid.tenancy.authorization import initial_name, ownership_marker
from moorage.pocketid.types.user import DATA_SUFFIX, ApiKey, PocketIDUser, token_location

from .keys import KeySecret, StoredKey, encoded, is_due, secret
from .retention import DISABLED_FOR, is_return, mark_of, without_marks

PLACEHOLDER: Final = "placeholder.local"
_MAX_DISPLAY_NAME: Final = 100
_BEGINNING: Final = datetime.min.replace(tzinfo=UTC)
_IDS: Final = uuid.UUID("6f1d1c5e-5d0b-4c1e-9d86-6a0f9b7b8a11")
"""Namespace for user IDs derived from resource UIDs. Must never change: they prove ownership after a lost response."""


@dataclass(frozen=True, slots=True)
class Values:
    """Resolved profile fields; None if undeclared."""

    username: str
    first_name: str | None = None
    last_name: str | None = None
    email: str | None = None
    display_name: str | None = None


@dataclass(frozen=True, slots=True)
class Create:
    """Create the user, or find the one with the same username or email."""

    id: str
    reason: str = "APIClientError"


@dataclass(frozen=True, slots=True)
class Update:
    id: str
    members: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class CreateLink:
    id: str
    until: str


@dataclass(frozen=True, slots=True)
class WriteData:
    """Write the Secret with the user's profile."""

    with_link: bool


@dataclass(frozen=True, slots=True)
class CreateKey:
    id: str
    name: str


@dataclass(frozen=True, slots=True)
class WriteKeys:
    """Write a key Secret, or delete it if empty. `names` distinguishes successive writes in one reconcile."""

    secret: str
    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class FindKeys:
    """Find the keys with a marker. This is a plan because it logs in as the user."""

    user: str
    mark: str


@dataclass(frozen=True, slots=True)
class DeleteKey:
    user: str
    id: str


@dataclass(frozen=True, slots=True)
class SetScopes:
    user: str
    id: str
    scopes: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class LogOut:
    """End the session in which the user's keys were managed."""


KeyPlan = CreateKey | WriteKeys | FindKeys | DeleteKey | SetScopes
Plan = SharedPlan | Create | Update | CreateLink | WriteData | KeyPlan | LogOut


@dataclass(frozen=True)
class UserState(ExternalResourceState[PocketIDUser, User]):
    """State of one reconcile.

    Args:
        values: the profile, or None with the error in `fault`.
        data: the profile Secret.
        foreign: output Secrets that belong to others.
        link, created_keys, dropped: the login code and keys created, and the key IDs deleted, in this reconcile.
        new_scopes: the scopes that this reconcile gave to existing keys, by ID.
        key_ids: IDs of all managed keys.
        pending_mark: the marker of keys that an earlier reconcile may have left unrecorded.
        supplied: Secrets in which the user provides existing tokens.
        expects_late_request: an unanswered request may still change the user.
        is_logged_in: this reconcile has opened a session of the user.
    """

    now: datetime = _BEGINNING
    values: Values | None = None
    fault: str = ""
    data: JsonObject | None = field(default=None, repr=False)
    foreign: tuple[str, ...] = ()
    key_secrets: Mapping[str, KeySecret] = field(default_factory=dict)
    link: SecretText | None = None
    created_keys: Mapping[str, CreatedApiKey] = field(default_factory=dict)
    dropped: frozenset[str] = frozenset()
    new_scopes: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    key_ids: frozenset[str] = frozenset()
    pending_mark: str | None = None
    supplied: frozenset[str] = frozenset()
    expects_late_request: bool = False
    is_logged_in: bool = False

    @property
    def abandons(self) -> bool:
        return self.retains and self.resource.spec.deletion_policy == "Orphan"

    @property
    def owns_created_user(self) -> bool:
        """Whether Moorage created the recorded user, instead of adopting them."""
        derived_id = self.desired_id if self.resource.spec.user_id is None else None
        return self.known_id is not None and self.known_id in (derived_id, self.resource.status.created_user_id)

    @property
    def disables_on_deletion(self) -> bool:
        return self.retains and not self.abandons and self.owns_created_user

    @property
    def own_mark(self) -> Claim | None:
        """The mark that a resource of this name left on the user. Another email address means a namesake."""
        user = self.found
        if user is None:
            return None

        email = self.values.email if self.values else None
        is_identified = user.id in (self.known_id, self.resource.spec.user_id)
        if not is_identified and email and email.casefold() != (user.email or "").casefold():
            return None
        return mark_of(user, self.resource)

    @property
    def was_disabled_by_deletion(self) -> bool:
        mark = self.own_mark
        return mark is not None and mark.key == DISABLED_FOR and self.found is not None and self.found.disabled

    @property
    def is_enabled_by_return(self) -> bool:
        mark = self.own_mark
        if mark is None or self.resource.spec.disabled:
            return False
        return self.was_disabled_by_deletion and is_return(mark, self.resource)

    @property
    def restrictions(self) -> list[Restriction]:
        """The disabled state that someone set in Pocket-ID. A directory's users are reported as such."""
        user = self.found
        if user is None or not user.disabled or user.ldap_id:
            return []
        if self.resource.spec.disabled or self.is_enabled_by_return:
            return []
        return [Restriction.of("disabled", True, False)]

    @property
    def consent(self) -> Consent:
        spec = self.resource.spec
        stated = ["disabled"] if "disabled" in spec.model_fields_set and not spec.disabled else []
        return Consent(stated, self.resource.status.stated_defaults, self.resource.metadata.annotations)

    @property
    def live_keys(self) -> frozenset[str]:
        """IDs of managed keys that may still exist."""
        return self.key_ids - self.dropped

    @property
    def stray_keys(self) -> frozenset[str]:
        """IDs of managed keys that are replaced, undeclared or missing from their Secret."""
        held = (self.held(key) for key in self.resource.spec.api_keys or ())
        return (
            self.live_keys - {item.id for item in held if item} - {item.key.id for item in self.created_keys.values()}
        )

    @property
    def due_keys(self) -> list[ApiKey]:
        """Keys to create."""
        return [key for key in self.writable_keys if is_due(key, self.held(key), self.now)]

    @property
    def writable_keys(self) -> list[ApiKey]:
        """A disabled user gets no keys. A key with scopes waits for a server that enforces them."""
        declared = () if self.resource.spec.disabled else self.resource.spec.api_keys or ()
        managed = (key for key in declared if token_location(self.resource, key)[0] not in self.supplied)
        return [key for key in managed if not (key.scopes and Feature.KEY_SCOPES in self.lacks)]

    @property
    def key_failure(self) -> RequestFailure | None:
        return next((item for plan, item in self.failed if isinstance(plan, KeyPlan)), None)

    def held(self, key: ApiKey) -> StoredKey | None:
        name, entry = token_location(self.resource, key)
        key_secret = self.key_secrets[name]
        held = key_secret.get(key.name) if key_secret.user == self.known_id else None
        return held if held is not None and held.entry == entry else None

    @cached_property
    def desired_id(self) -> str:
        return self.resource.spec.user_id or str(uuid.uuid5(_IDS, self.resource.metadata.uid))

    @cached_property
    def claims(self) -> tuple[Claim, ...]:
        """The desired claims. The mark of a user who has returned stays until they are enabled."""
        present = self.found.claims if self.found else ()
        claims = without_marks(desired_claims(self.resource, present))
        if self.own_mark and self.is_enabled_by_return:
            claims = (*claims, self.own_mark)
        return sorted_claims(claims)

    @cached_property
    def managed(self) -> dict[str, Any]:
        """The declared fields, normalized as the server stores them."""
        values = self.values
        spec = self.resource.spec
        is_deleted = bool(self.resource.metadata.deletion_timestamp)
        if (is_deleted or self.binding.withdrawn) and self.found is not None:  # both only remove access
            disabled = self.found.disabled or spec.disabled or (is_deleted and self.disables_on_deletion)
            return {"isAdmin": self.found.is_admin and spec.admin, "disabled": disabled}

        access = {"isAdmin": spec.admin, "disabled": spec.disabled or bool(self.consent.kept(self.restrictions))}
        if values is None:
            return access

        declared: dict[str, Any] = {
            "username": nfc(values.username),
            "email": values.email,
            "firstName": values.first_name,
            "lastName": values.last_name,
            "displayName": values.display_name or _joined(values),
            "locale": spec.locale,
        }
        kept = {name: nfc(value) for name, value in declared.items() if value is not None}
        if self.found is not None and self.found.display_name == ownership_marker(self):
            kept.setdefault("displayName", kept["username"])
        if spec.email_verified is False or (spec.email_verified and self.may_verify_email):
            access["emailVerified"] = spec.email_verified
        return kept | access

    @property
    def may_verify_email(self) -> bool:
        """Applications trust a verified address, so it must be one that a trusted namespace has declared."""
        return self.binding.trusted and self.values is not None and self.values.email is not None

    @cached_property
    def create_body(self) -> dict[str, Any]:
        name = self.managed["username"]
        blank = {"firstName": "", "lastName": "", "displayName": name, "email": _placeholder_email(name)}
        body = {**blank, **self.managed, "id": self.desired_id}
        declared = self.resource.spec.user_id is not None
        return body | ({"displayName": initial_name(self, body["displayName"])} if declared else {})

    @property
    def link_until(self) -> datetime | None:
        """The expiry of the current or pending login link."""
        stored = self.resource.status.one_time_login_expires_at
        end = datetime.fromisoformat(stored) if stored else None
        return end if end is not None and end > self.now else None

    @property
    def stored_link(self) -> str:
        """The base64 expiry of the stored link, or empty."""
        return str(((self.data or {}).get("data") or {}).get("oneTimeLoginExpiresAt", ""))

    def desired_data(self) -> JsonObject:
        """Render the profile Secret, including the login link until it expires."""
        user = self.found
        end = self.link_until
        assert user is not None
        plain = [
            ("userID", user.id),
            ("username", user.username),
            ("email", user.email or ""),
            ("firstName", user.first_name),
            ("lastName", user.last_name),
            ("displayName", user.display_name),
        ]
        until = "" if end is None else format_timestamp(end)
        data = encoded(plain)
        if until and self.link is not None:
            code = self.link.reveal()
            url = f"{self.binding.issuer}/lc/{code}"
            data |= encoded([("oneTimeLoginToken", code), ("oneTimeLoginURL", url), ("oneTimeLoginExpiresAt", until)])
        elif until and self.stored_link in encoded([("x", until)]).values():
            stored = (self.data or {}).get("data") or {}
            data |= {name: value for name, value in stored.items() if name.startswith("oneTimeLogin")}
        return secret(self.resource, f"{self.resource.metadata.name}{DATA_SUFFIX}", data, {})


def _joined(values: Values) -> str | None:
    return nfc(" ".join(filter(None, (values.first_name, values.last_name))))[:_MAX_DISPLAY_NAME].rstrip() or None


def _placeholder_email(username: str) -> str:
    """Derive a placeholder email address from a username.

    Usernames may contain "@" and "..", which an address cannot. They never contain "+".
    """
    local = re.sub(r"\.(?=\.)", ".+", username.replace("@", "+"))
    return f"{local}@{PLACEHOLDER}"
