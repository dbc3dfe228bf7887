"""Exceptions for Kubernetes API failures. They never include the request body."""

from collections.abc import Mapping
from typing import Any

from moorage.core.errors import TransportError
from moorage.core.redaction import without_credentials


class ConnectionFailed(TransportError):
    """The server was unreachable, or the connection broke before it responded."""


class ApiError(TransportError):
    """A failure Status from the server. `status` is the HTTP code; `reason`, such as `AlreadyExists`, may be empty."""

    def __init__(self, status: int, reason: str, message: str, details: Mapping[str, Any] | None = None) -> None:
        self.status = status
        self.reason = reason
        self.message = message
        self.details: Mapping[str, Any] = details or {}
        super().__init__(without_credentials(message) or f"the API server returned {status} {reason}".rstrip())

    @property
    def causes(self) -> tuple[Mapping[str, Any], ...]:
        """The reason, message and field of each validation error."""
        return tuple(self.details.get("causes") or ())

    @property
    def namespace_terminating(self) -> bool:
        """Whether the request was rejected because its namespace is terminating."""
        return any(cause.get("reason") == "NamespaceTerminating" for cause in self.causes)

    @property
    def retry_after(self) -> float | None:
        """The retry delay in seconds from the Status body."""
        seconds = self.details.get("retryAfterSeconds")
        return float(seconds) if seconds else None


class BadRequest(ApiError):
    """The request could not be understood."""


class Unauthorized(ApiError):
    """The credentials are missing, wrong or expired."""


class Forbidden(ApiError):
    """The credentials do not allow this."""


class NotFound(ApiError):
    """The object, or its type, does not exist."""

    is_absence = True


class NotServed(NotFound):
    """The type does not exist, as discovery has confirmed."""


class MethodNotSupported(ApiError):
    """The resource does not serve this verb."""


class Conflict(ApiError):
    """The object was modified, a precondition failed, or another manager owns the field."""


class AlreadyExists(Conflict):
    """An object of that name exists."""


class Expired(ApiError):
    """The resourceVersion or continue token is too old. The caller must list again."""


class TooLarge(ApiError):
    """The request or object exceeds the server's size limit."""


class Invalid(ApiError):
    """The schema, a validation rule or an admission webhook rejected the object."""


class TooManyRequests(ApiError):
    """The server is busy or a disruption budget forbids it now."""


class ServerError(ApiError):
    """The server failed."""


_BY_STATUS: dict[int, type[ApiError]] = {
    400: BadRequest,
    401: Unauthorized,
    403: Forbidden,
    404: NotFound,
    405: MethodNotSupported,
    409: Conflict,
    410: Expired,
    413: TooLarge,
    422: Invalid,
    429: TooManyRequests,
}
_VERDICTS = frozenset({400, 403, 404, 409, 422})
"""Callers act on these, so they count only with the API server's own Status. A proxy can send any of them."""


def error_of(status: int, body: Any) -> ApiError:
    """Build the exception for a status of 400 or above. `body` is decoded JSON or plain text."""
    fields: Mapping[str, Any] = body if isinstance(body, Mapping) else {}
    is_status = fields.get("kind") == "Status"
    reason = str(fields.get("reason") or "") if is_status else ""
    message = str(fields.get("message") or (body if isinstance(body, str) else ""))[:4096]
    found = _BY_STATUS.get(status, ServerError if status >= 500 else ApiError)
    if isinstance(body, str) and body.lstrip().startswith("<"):
        message = f"the API server's address returns a web page with status {status}; check it and any proxy before it"
    elif status in _VERDICTS and not is_status:
        message = f"the API server's address returns {status} without a Status; check it and any proxy before it"

    if status in _VERDICTS and not is_status:
        found = ApiError
    elif reason == "AlreadyExists":
        found = AlreadyExists
    elif reason in ("Expired", "Gone"):
        found = Expired
    return found(status, reason, message.strip(), fields.get("details"))
