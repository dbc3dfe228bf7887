"""Map Pocket-ID error responses to exceptions.

Messages are stable, bounded single lines that contain no secrets or request values.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from moorage.core.remote_errors import RemoteError, redact

SHORTEST_WAIT: Final = 5.0
LONGEST_WAIT: Final = 300.0
"""Bounds, in seconds, on a server's Retry-After."""
ECHO_LENGTH: Final = 8
"""Request values of at least this length are redacted. Shorter ones would match ordinary words."""

_CODE: Final = re.compile(r"[A-Za-z0-9_.:-]{1,64}")
_FIELD: Final = re.compile(r"[A-Za-z0-9_.\[\]-]{1,128}")


@dataclass(frozen=True, slots=True)
class FieldFault:
    """A rejected field, such as `callbackURLs[0]`, and its code, such as `too_long`."""

    field: str
    code: str

    def __str__(self) -> str:
        return f"{self.field} ({self.code})"


class PocketIDError(RemoteError):
    """Base class. `reason` is the code in the error envelope, if any."""

    def __init__(self, request: str, why: str, status: int = 0, reason: str = "") -> None:
        self.reason = reason
        super().__init__(request, why, status)


class Unreachable(PocketIDError):
    """There was no response. A write may still have been applied."""


class InvalidResponse(PocketIDError):
    """The response is not from Pocket-ID's API, such as a redirect or HTML."""


class NoSuchRoute(InvalidResponse):
    """The path is unknown (404 without a code), to the server or to a proxy. This says nothing about the object."""


class TooLarge(InvalidResponse):
    """The response exceeds the raw or decoded size limit. A smaller page may work."""


class ListTooLarge(InvalidResponse):
    """The whole list exceeds its memory limit."""


class ListChanged(InvalidResponse):
    """The list changed during every attempt to read it."""


class Unauthorized(PocketIDError):
    """The API key was rejected (401)."""


class Forbidden(PocketIDError):
    """The key lacks permission, its owner is disabled, or the object is read-only (403).

    `scope` is the missing scope, if the server names one.
    """

    scope = ""


class NotFound(PocketIDError):
    """The object does not exist (any more)."""

    is_absence = True


class AlreadyExists(PocketIDError):
    """An ID or unique value is taken (409). `property` names it, if the server does."""

    property = ""


class RateLimited(PocketIDError):
    """Too many requests (429). `retry_after` is in seconds."""

    retry_after = 0.0

    @property
    def wait(self) -> float:
        return min(max(self.retry_after, SHORTEST_WAIT), LONGEST_WAIT)


class Refused(PocketIDError):
    """Any other 4xx response. `fields` lists the rejected fields, if known."""

    fields: tuple[FieldFault, ...] = ()


class LogoRefused(Refused):
    """A logo was rejected, but the rest of the write was committed."""


class Unsupported(Refused):
    """The request was not sent, because the server would have ignored a restriction in it."""


class ServerFailed(PocketIDError):
    """A server error. A write may still have been applied."""


_BY_REASON: Final[Mapping[str, type[PocketIDError]]] = {
    "not_signed_in": Unauthorized, "no_api_key_provided": Unauthorized, "invalid_api_key": Unauthorized,
    "token_invalid_or_expired": Unauthorized,
    "forbidden": Forbidden, "user_disabled": Forbidden, "api_key_auth_not_allowed": Forbidden,
    "ui_config_disabled": Forbidden, "ldap_user_update": Forbidden, "ldap_user_group_update": Forbidden,
    "oidc_access_denied": Forbidden, "not_found": NotFound, "user_not_found": NotFound, "image_not_found": NotFound,
    "client_id_already_exists": AlreadyExists, "already_in_use": AlreadyExists,
    "setup_already_completed": AlreadyExists, "validation_failed": Refused, "invalid_request_body": Refused,
    "reserved_claim": Refused, "duplicate_claim": Refused, "file_too_large": Refused,
    "file_type_not_supported": Refused, "logo_download_failed": LogoRefused, "logo_type_not_supported": LogoRefused,
    "logo_too_large": LogoRefused, "rate_limited": RateLimited, "internal_error": ServerFailed,
    "request_timeout": ServerFailed,
}  # fmt: skip
_BY_STATUS: Final[Mapping[int, type[PocketIDError]]] = {
    401: Unauthorized,
    403: Forbidden,
    408: ServerFailed,
    409: AlreadyExists,
    429: RateLimited,
}
_WITHOUT_ENVELOPE: Final = frozenset({401, 408, 429})
"""These mean the same from a proxy."""
_REMEDIES: Final[Mapping[str, str]] = {
    "validation_failed": "correct these fields in the resource",
    "reserved_claim": "Pocket-ID reserves that claim: remove it from customClaims, or rename it",
    "duplicate_claim": "remove the duplicate claim",
    "already_in_use": "another object in Pocket-ID uses this value: choose another one, or remove it there",
    "user_disabled": "enable the owner of the API key in Pocket-ID, or use another key",
    "sudo_required": "Pocket-ID asks for a passkey, so do this on its admin page",
    "not_signed_in": "put a valid API key of an administrator in the Secret named by the instance's"
    " spec.external.apiKeySecretRef, or in --api-key-file if you gave a command that option",
}
_LOGO_FIELDS: Final = frozenset({"logoUrl", "darkLogoUrl"})


def error_of(
    request: str, status: int, body: Any, *, hidden: Iterable[str] = (), retry_after: float = 0.0
) -> PocketIDError:
    """Build the exception for an error response.

    Args:
        request: method and path, without the query or secrets.
        hidden: values to redact if the server echoes them.
    """
    envelope = body if _is_envelope(body) else {}
    reason = _plain(envelope.get("code"), _CODE)
    details = envelope["details"] if isinstance(envelope.get("details"), Mapping) else {}
    scope = _plain(details.get("required_scope"), _CODE)

    # Version 3 sends `errors` and `detail`, and version 2 the others.
    fields = _fields(envelope.get("errors") or details.get("fields"))
    text = redact(str(envelope.get("detail") or envelope.get("error") or ""), hidden)
    if scope:
        text = f"the instance's API key or client lacks the scope {scope}"

    error = _kind(status, reason, fields)(request, _message(status, reason, fields, text), status, reason)
    match error:
        case Refused():
            error.fields = fields
        case Forbidden():
            error.scope = scope
        case RateLimited():
            error.retry_after = retry_after
        case AlreadyExists():
            error.property = _plain(details.get("property"), _CODE)
    return error


def _is_envelope(body: Any) -> bool:
    """Whether Pocket-ID sent this error. A gateway's JSON can have an `error` and a `code` too."""
    return isinstance(body, Mapping) and {"code", "request_id"} <= body.keys()


def _kind(status: int, reason: str, fields: tuple[FieldFault, ...]) -> type[PocketIDError]:
    """Choose the exception class for an error response.

    The envelope's code is preferred to the status. Without one, a proxy has responded or the route is missing, which
    says nothing about the object or the request's content.
    """
    known = _BY_REASON.get(reason)
    if known is Refused and fields and {item.field for item in fields} <= _LOGO_FIELDS:
        return LogoRefused
    if known is not None:
        return known
    if not reason and status < 500 and status not in _WITHOUT_ENVELOPE:
        return NoSuchRoute if status == 404 else InvalidResponse
    if status == 404:
        return NotFound if reason.endswith("not_found") else InvalidResponse
    return _BY_STATUS.get(status, ServerFailed if status >= 500 else Refused)


def _message(status: int, reason: str, fields: tuple[FieldFault, ...], message: str) -> str:
    if status == 404 and not reason:
        return "Pocket-ID answered 404 without its error envelope: no such route, or no Pocket-ID behind this address"
    if not reason:
        return f"a proxy answered {status} instead of Pocket-ID"

    head = f"Pocket-ID answered {status} {reason}"
    named = ", ".join(map(str, fields[:8]))
    sentence = ": ".join(filter(None, (head, named or message)))
    return "; ".join(filter(None, (sentence, _REMEDIES.get(reason, ""))))


def _fields(listed: Any) -> tuple[FieldFault, ...]:
    items = [item for item in listed if isinstance(item, Mapping)] if isinstance(listed, list) else []
    return tuple(
        FieldFault(_plain(item.get("field"), _FIELD) or "?", _plain(item.get("code"), _CODE) or "?") for item in items
    )


def _plain(text: Any, shape: re.Pattern[str]) -> str:
    """Return server-supplied text only if it has the expected form."""
    return text if isinstance(text, str) and shape.fullmatch(text) else ""
