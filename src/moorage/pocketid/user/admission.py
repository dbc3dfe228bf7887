"""Admission checks for PocketIDUser that the CRD schema cannot express."""

import re
from collections.abc import Iterator
from datetime import datetime
from typing import Final

from moorage.core import names
from moorage.core.meta import JsonObject
from moorage.pocketid.types.references import ALLOW_WEAKER, DELETE
from moorage.pocketid.types.user import ADOPT, DATA_SUFFIX, KIND, PocketIDUser, token_location
from moorage.pocketid.validation import (
    Check,
    admission,
    boolean_annotations,
    claims,
    one_line,
    renamed,
    same_instance_siblings,
    selector,
)
from moorage.schema.fielderror import duplicate, invalid
from moorage.schema.review import Finding, Review

from .retention import MARKS

_LOCALES: Final = frozenset({
    "ar", "ca", "cs", "da", "de", "en", "es", "et", "fi", "fr", "hr", "hu", "it", "ja", "ko", "lv", "nb", "nl", "pl",
    "pt", "pt-BR", "ru", "sl", "sv", "tr", "uk", "vi", "zh-CN", "zh-TW",
})  # fmt: skip
_USERNAME: Final = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_.@-]*[A-Za-z0-9])?")


def secrets(user: PocketIDUser, _review: Review) -> Iterator[Finding]:
    """Check that output Secrets have valid names and do not collide with each other or the input."""
    data = f"{user.metadata.name}{DATA_SUFFIX}"
    source = user.spec.user_info_secret_ref
    if source is not None and source.name == data:
        yield invalid("spec.userInfoSecretRef.name", data, "is the Secret that is written for this user")

    taken: dict[tuple[str, str], str] = {}
    for index, key in enumerate(user.spec.api_keys or ()):
        path = f"spec.apiKeys[{index}]"
        ref = key.secret_ref
        name, entry = token_location(user, key)
        if names.dns1123_subdomain(name):
            yield invalid(
                f"{path}.name", key.name, f"results in {name}, which is not a valid Secret name; set secretRef"
            )

        at = f"{path}.secretRef" if ref else f"{path}.name"
        if name == data:
            yield invalid(at, name, "is the Secret that is written for the user's data")
        if (name, entry) in taken:
            yield duplicate(at, name, f"is already the Secret for key {taken[name, entry]}")
        taken.setdefault((name, entry), key.name)


def server_limits(user: PocketIDUser, review: Review) -> Iterator[Finding]:
    """Reject hidden characters, and warn about values that Pocket-ID will refuse."""
    email = user.spec.email
    if email is not None and email.value is not None and "@" not in email.value.strip("@"):
        yield (
            f"spec.email.value: {email.value!r} is not an email address: the server will refuse it; use one such"
            " as ada@example.org"
        )
    name = user.spec.username.value if user.spec.username is not None else None
    if name is not None and not _USERNAME.fullmatch(name):
        yield (
            f"spec.username.value: Pocket-ID allows letters a to z, digits and `_.@-` between them, not {name!r}:"
            " the server will refuse it"
        )
    if user.spec.locale is not None and user.spec.locale not in _LOCALES:
        yield f"spec.locale: Pocket-ID 3.3 and later refuse {user.spec.locale!r}; use one such as en, nb or pt-BR"
    yield from claims(user.spec.custom_claims)
    for field, value in (
        ("username", user.spec.username),
        ("firstName", user.spec.first_name),
        ("lastName", user.spec.last_name),
        ("displayName", user.spec.display_name),
        ("email", email),
    ):
        yield from one_line(f"spec.{field}.value", value.value if value is not None else None)
    for index, key in enumerate(user.spec.api_keys or ()):
        yield from one_line(f"spec.apiKeys[{index}].name", key.name)
        if not user.spec.admin and not all(scope.startswith("account:") for scope in key.scopes or ()):
            yield f"spec.apiKeys[{index}].scopes: only an administrator's key can have others than account:*"
        if key.expires_at is not None and datetime.fromisoformat(key.expires_at) <= review.now:
            yield (
                f"spec.apiKeys[{index}].expiresAt: {key.expires_at} has passed:"
                " the server will refuse it; set a later time"
            )


def reserved_claims(user: PocketIDUser, _review: Review) -> Iterator[Finding]:
    for index, claim in enumerate(user.spec.custom_claims or ()):
        if claim.key in MARKS:
            yield invalid(f"spec.customClaims[{index}].key", claim.key, "is set by the operator; leave it out")


def siblings(user: PocketIDUser, review: Review) -> Iterator[Finding]:
    """Reject a second resource with the same user ID or username."""
    for other in same_instance_siblings(review):
        name = other["metadata"]["name"]
        user_id = user.spec.user_id
        if user_id is not None and other["spec"].get("userID") == user_id:
            yield duplicate("spec.userID", user_id, f"is already claimed by PocketIDUser {name}")
        mine = _username(review.object)
        theirs = _username(other)
        if mine is not None and theirs is not None and mine.lower() == theirs.lower():
            path = "spec.username.value" if user.spec.username else "metadata.name"
            yield duplicate(path, mine, f"is already claimed by PocketIDUser {name} (case-insensitive)")


def edits(_user: PocketIDUser, review: Review) -> Iterator[Finding]:
    yield from renamed("spec.username.value", _username, review)


def conflict_keys(obj: JsonObject) -> Iterator[str]:
    if user_id := obj["spec"].get("userID"):
        yield f"id/{user_id}"
    if (username := _username(obj)) is not None:
        yield f"name/{username.lower()}"


def _username(obj: JsonObject) -> str | None:
    """Return the username, or None if it comes from a Secret."""
    spec = obj["spec"]
    if spec.get("username"):
        value = spec["username"].get("value")
        return None if value is None else str(value)
    return None if spec.get("userInfoSecretRef") else str(obj["metadata"]["name"])


CHECKS: Final[tuple[Check[PocketIDUser], ...]] = (
    secrets,
    server_limits,
    reserved_claims,
    boolean_annotations(DELETE, ALLOW_WEAKER, ADOPT),
    selector,
    siblings,
    edits,
)
ADMISSION: Final = admission(KIND, CHECKS, conflict_keys)
