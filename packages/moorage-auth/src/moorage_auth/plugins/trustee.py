"""The plugins behind `v4trustee`, for services that load one plugin with a stored `trust_id`."""

from __future__ import annotations

import threading
import time
from typing import Any, NoReturn

from keystoneauth1 import exceptions
from keystoneauth1.identity.base import BaseIdentityPlugin
from keystoneauth1.session import Session

from moorage_auth.reference import GrantReference

from .service_grant import ServiceGrant

MAX_REUSE_TIME = 300


class StoredGrant(ServiceGrant):
    def __init__(self, auth_url: str, reference: GrantReference, identity_url: str | None, **svid: str | None) -> None:
        super().__init__(auth_url, grant_id=reference.grant_id, domain_id=reference.domain_id, **svid)
        self.reference = reference
        self.identity_url = identity_url

    def get_endpoint(self, session: Session, service_type: str | None = None, *args: Any, **options: Any) -> str | None:
        # Only the service's own path on the facade has the trust routes, and the catalog does not name it.
        if service_type == "identity" and self.identity_url:
            return self.identity_url
        return super().get_endpoint(session, service_type, *args, **options)


class Unusable(BaseIdentityPlugin):
    """Fails on use instead of on loading, so that the service can still replace or delete its record."""

    def __init__(self, reason: str) -> None:
        super().__init__()
        self.reason = reason

    def get_auth_ref(self, session: Session, **_: Any) -> NoReturn:  # noqa: ARG002
        raise exceptions.Unauthorized(self.reason)


class SharedGrants:
    """Lets the steps of one operation share a plugin, and so a token, although each step loads its own."""

    def __init__(self, capacity: int) -> None:
        self._capacity = capacity
        self._lock = threading.Lock()
        self._entries: dict[GrantReference, tuple[float, StoredGrant]] = {}

    def share(self, plugin: StoredGrant, seconds: int) -> StoredGrant:
        """Return the equal plugin of the last `seconds`, or else keep this one for that long."""
        now = time.time()
        with self._lock:
            self._entries = {key: entry for key, entry in self._entries.items() if 0 < entry[0] - now <= MAX_REUSE_TIME}
            _, known = self._entries.get(plugin.reference, (0, None))
            if known and (known.get_cache_id(), known.identity_url) == (plugin.get_cache_id(), plugin.identity_url):
                return known
            self._entries[plugin.reference] = now + seconds, plugin
            if len(self._entries) > self._capacity:
                del self._entries[next(iter(self._entries))]
        return plugin

    def forget(self, reference: GrantReference) -> None:
        with self._lock:
            self._entries.pop(reference, None)


SHARED = SharedGrants(capacity=256)
