"""Errors of the Identity API. Each message is one bounded line without secrets."""

from moorage.core.remote_errors import RemoteError


class IdentityError(RemoteError):
    """A failed Identity API request. `judging.py` chooses the class for a response."""


class Unreachable(IdentityError):
    """No response: the connection failed or timed out, or the name did not resolve."""


class NotConnected(Unreachable):
    """No connection was established, so Keystone did not see the request."""


class Untrusted(NotConnected):
    """The TLS handshake failed."""


class InvalidResponse(IdentityError):
    """The response is not from the Identity API, such as a redirect, HTML or an oversized body."""


class ProxyError(InvalidResponse):
    """An error status without the server's own error body. It proves nothing about an object or a setting."""


class GatewayTimeout(ProxyError):
    """504: a proxy stopped waiting, and the request may still occupy a worker."""


class IncompleteList(InvalidResponse):
    """Keystone returned only part of a list, so a missing item proves nothing."""


class ListTooLong(IncompleteList):
    """A list exceeds the size limit of a directory or of a response. Any bind and search for it have worked."""


class Unauthorized(IdentityError):
    """401, or 404 for the token itself, even after a fresh login."""


class MethodDisabled(Unauthorized):
    """401 because `[auth] methods` lacks the login's method. Keystone has not checked the credential."""


class Forbidden(IdentityError):
    """The server's own 403, for example when deleting an enabled domain."""


class NotFound(IdentityError):
    """The server's own 404: the object does not exist."""

    is_absence = True


class Conflict(IdentityError):
    """The server's own 409: the name or ID is taken."""


class Refused(IdentityError):
    """Any other 4xx status from the server itself."""


class BadRequest(Refused):
    """400: the server rejects the request's content."""


class ServerFailed(IdentityError):
    """The server's own 500, or its crash on this request."""
