"""The filter for Magnum's paste file, which names a subclass of `auth_token`."""

from magnum.api.middleware import auth_token  # type: ignore[import-not-found]

from moorage_auth.middleware.filter import DelegationAuthProtocol


class AuthTokenMiddleware(auth_token.AuthTokenMiddleware, DelegationAuthProtocol):  # type: ignore[misc]
    """Magnum's class comes first, so that its public routes still need no token."""


filter_factory = AuthTokenMiddleware.factory
