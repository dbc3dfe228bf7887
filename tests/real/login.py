"""Password logins to Keystone. They use none of Moorage's own clients, so that a test can judge those."""

from typing import Any

import requests

DEFAULT_DOMAIN = {"id": "default"}


def login_body(user: str, password: str, domain: str | dict[str, str] | None, scope: Any = None) -> dict[str, Any]:
    """The body of POST /auth/tokens, for a test with its own transport.

    `domain` is a name, or a reference such as DEFAULT_DOMAIN. If it is None, `user` is an ID.
    """
    reference = {"name": domain} if isinstance(domain, str) else domain
    account = {"id": user} if reference is None else {"name": user, "domain": reference}

    auth = {"identity": {"methods": ["password"], "password": {"user": {**account, "password": password}}}}
    return {"auth": auth if scope is None else {**auth, "scope": scope}}


def password_login(
    url: str, user: str, password: str, domain: str | dict[str, str] | None, scope: Any = None, *, timeout: float = 60
) -> requests.Response:
    """`url` ends in /v3."""
    return requests.post(f"{url}/auth/tokens", json=login_body(user, password, domain, scope), timeout=timeout)
