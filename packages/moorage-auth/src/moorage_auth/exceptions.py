"""Errors that callers of this package can handle."""

from keystoneauth1 import exceptions


class GrantDisabled(exceptions.Unauthorized):
    """The grant cannot be redeemed. The message says whether it can work again or the user must create a new one."""


class OperationExpired(exceptions.Unauthorized):
    """The on-behalf-of token can no longer be renewed. The user must start the operation again."""


class Unavailable(exceptions.ServiceUnavailable):
    """The delegation service or the SVID is unavailable. A later attempt may succeed."""


class Unreachable(Unavailable):
    """A request got no complete response."""


class TokenRejected(Exception):
    """A token failed validation. The message is meant for the log and never quotes the token."""
