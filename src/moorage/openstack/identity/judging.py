"""Turn a response of Keystone, or of a service in its catalog, into its content or an error.

A proxy in front of the server can respond with any status. So a status counts only together with the server's own error
body, and callers may take NotFound, Conflict, Forbidden and Refused for the server's word. Nothing here sends HEAD,
whose response has no body.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.core.remote_errors import redact

from .errors import (
    BadRequest,
    Conflict,
    Forbidden,
    GatewayTimeout,
    IdentityError,
    InvalidResponse,
    ListTooLong,
    MethodDisabled,
    NotFound,
    ProxyError,
    Refused,
    ServerFailed,
    Unauthorized,
)

KEYSTONE: Final = "Keystone"
CONTROL_PATH: Final = "/domains?name=Default"
"""A request that needs Keystone's database, but no directory."""

_BY_STATUS: Final[Mapping[int, type[IdentityError]]] = {400: BadRequest, 403: Forbidden, 404: NotFound, 409: Conflict}
_GATEWAY_STATUSES: Final = frozenset({429, 502, 503, 504})
"""Whatever their body, these say nothing about the request."""
_CRASH_STATUSES: Final = frozenset({500, 502})
_FAULT_NAMES: Final = ("badRequest", "forbidden", "itemNotFound", "conflictingRequest", "overLimit", "computeFault")
"""Cinder, Nova and Manila name their error object after its status."""
_DIRECTORY_SIZE_LIMIT: Final = "returned by LDAP exceeded size limit"


def content_of(
    method: str, path: str, status: int, body: Any, secrets: Iterable[str], server: str = KEYSTONE
) -> JsonObject:
    """Return the content of a successful response, or raise an IdentityError. See `error_of` for the arguments."""
    request = f"{method} {path}"
    if status >= 400:
        raise error_of(request, status, body, secrets, server)
    if status >= 300:
        raise InvalidResponse(request, f"{server} responded with a redirect ({status})", status)

    if method != "GET" and status in (202, 204):
        return {}
    if has_no_content(method, path) or not isinstance(body, dict):
        api = "the Identity API" if server == KEYSTONE else "the service's API"
        raise InvalidResponse(request, f"the response ({status}) is not from {api}", status)
    return body


def has_no_content(method: str, path: str) -> bool:
    """Whether the server confirms this request only with 202 or 204, as it does for every removal."""
    return method == "DELETE" or (method == "POST" and path.endswith("/action"))


def error_of(request: str, status: int, body: Any, secrets: Iterable[str], server: str = KEYSTONE) -> IdentityError:
    """Build the error for a status of 400 or above.

    Args:
        request: the method and path, without the query.
        body: the decoded JSON, if any. Only the message of its error object is used.
        secrets: values to mask if the server echoes them.
        server: its name in the message.
    """
    error = _error_object(body)
    message = redact(str(error.get("message") or ""), secrets)
    is_own = is_own_error(status, body, server)

    if is_own:
        why = f"{server} answered {status}"
    elif server == KEYSTONE:
        why = f"a proxy answered {status} instead of Keystone"
    else:  # many services have a format of their own
        why = f"{server} or a proxy answered {status}"

    kind = _kind(status, error, message, is_own=is_own)
    return kind(request, f"{why}: {message}" if message else why, status)


def is_own_error(status: int, body: Any, server: str = KEYSTONE) -> bool:
    """Whether a response has the server's error body. The server's own 404 for an unknown path does not."""
    if status in _GATEWAY_STATUSES or not isinstance(body, Mapping):
        return False

    error = _error_object(body)
    if server == KEYSTONE:
        has_format = "error" in body and "title" in error  # some gateways' errors differ only by the title
    else:
        has_format = any(name in body for name in _FAULT_NAMES)
    return has_format and error.get("code") == status


def may_hide_crash(method: str, status: int, body: Any) -> bool:
    """Whether Keystone may have crashed on this request, and the request can be repeated to find out.

    Keystone has no error body for an exception that it does not expect, as when it cannot reach a directory. Its web
    server then responds with 500, or closes the connection, which a proxy reports as 502. A client takes this for a
    crash only if the request fails twice, and `CONTROL_PATH` then works.
    """
    return method != "POST" and status in _CRASH_STATUSES and not is_own_error(status, body)


def is_keystone_working(status: int, body: Any) -> bool:
    """Judge the response to `CONTROL_PATH`, which a policy may refuse."""
    is_listed = status == 200 and isinstance(body, Mapping) and "domains" in body
    return is_listed or (status == 403 and is_own_error(status, body))


def crash_of(method: str, path: str, status: int) -> ServerFailed:
    why = f"Keystone fails on this request, and its web server answered {status}"
    return ServerFailed(f"{method} {path}", why, status)


def _error_object(body: Any) -> Mapping[str, Any]:
    members = body.values() if isinstance(body, Mapping) else ()
    return next((item for item in members if isinstance(item, Mapping)), {})


def _kind(status: int, error: Mapping[str, Any], message: str, *, is_own: bool) -> type[IdentityError]:
    if status == 401:  # a proxy may have replaced Keystone's body, and repeating a login could lock the account
        identity = error.get("identity")
        return MethodDisabled if isinstance(identity, Mapping) and "methods" in identity else Unauthorized
    if not is_own:
        return GatewayTimeout if status == 504 else ProxyError
    if status >= 500:
        return ListTooLong if _DIRECTORY_SIZE_LIMIT in message else ServerFailed
    return _BY_STATUS.get(status, Refused)
