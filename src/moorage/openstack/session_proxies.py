"""Look up a server's proxy once. requests would scan all environment variables for each request."""

from functools import cache
from typing import Any
from urllib.parse import urlsplit

from keystoneauth1.session import Session


def remember_proxies(session: Session) -> None:
    """Make a session reuse what the environment says about each server, which saves a third of a request's CPU time."""
    merge = session.session.merge_environment_settings

    @cache
    def of_server(origin: str, *options: Any) -> Any:
        return merge(origin, {}, *options)

    def settings(url: str, proxies: dict[str, str], *options: Any) -> Any:
        if proxies:
            return merge(url, proxies, *options)

        address = urlsplit(url)
        return of_server(f"{address.scheme}://{address.netloc}", *options)

    session.session.merge_environment_settings = settings  # type: ignore[method-assign, assignment]
