"""Errors of the Identity API. Each message is one bounded line without secrets."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from moorage.core.remote_errors import RemoteError, redact


class IdentityError(RemoteError):
    """A failed Identity API request."""

    is_keystones = False
    """Whether the response had Keystone's error body, which that of a proxy lacks."""


class Unreachable(IdentityError):
    """No response: the connection failed or timed out, or the name did not resolve."""


class NotConnected(Unreachable):
    """No connection was established, so Keystone did not see the request."""


class Untrusted(NotConnected):
    """The TLS handshake failed."""


class InvalidResponse(IdentityError):
    """The response is not from the Identity API, such as a redirect, HTML or an oversized body."""


class IncompleteList(InvalidResponse):
    """Keystone returned only part of a list, so a missing item proves nothing."""


class ListTooLong(IncompleteList):
    """A list exceeds the size limit of a directory or of a response. Any bind and search for it have worked."""


class Unauthorized(IdentityError):
    """401, or 404 for the token itself, even after a fresh login."""


class MethodDisabled(Unauthorized):
    """401 because `[auth] methods` lacks the login's method. Keystone has not checked the credential."""


class Forbidden(IdentityError):
    """403, for example when deleting an enabled domain."""


class NotFound(IdentityError):
    """404: the object does not exist."""


class Conflict(IdentityError):
    """409: the name or ID is taken."""


class Refused(IdentityError):
    """Any other 4xx status."""


class ServerFailed(IdentityError):
    """A 5xx status."""


_DIRECTORY_SIZE_LIMIT: Final = "returned by LDAP exceeded size limit"
_BY_STATUS: Final[Mapping[int, type[IdentityError]]] = {
    401: Unauthorized,
    403: Forbidden,
    404: NotFound,
    409: Conflict,
}


def error_of(request: str, status: int, body: Any, secrets: Iterable[str], server: str = "Keystone") -> IdentityError:
    """Build the error for a status of 400 or above.

    Args:
        request: the method and path, without the query.
        body: the decoded JSON, if any. Only Keystone's error message is used.
        secrets: values to mask if the server echoes them.
        server: its name in the message. Other services name their error object after the kind of error.
    """
    kind = _BY_STATUS.get(status, ServerFailed if status >= 500 else Refused)
    error = body.get("error") if isinstance(body, Mapping) else None
    if server != "Keystone" and isinstance(body, Mapping):
        error = next(iter(body.values()), None)
    if status == 401 and isinstance(error, Mapping) and "methods" in (error.get("identity") or ()):
        kind = MethodDisabled

    message = redact(str(error.get("message") or ""), secrets) if isinstance(error, Mapping) else ""
    if status == 500 and _DIRECTORY_SIZE_LIMIT in message:
        kind = ListTooLong

    built = kind(
        request, f"{server} answered {status}: {message}" if message else f"{server} answered {status}", status
    )
    built.is_keystones = isinstance(error, Mapping) and error.get("code") == status
    return built
