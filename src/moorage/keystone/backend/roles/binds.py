"""Tell whether a failed request for a group may have been a bind that Keystone's directory refused."""

from __future__ import annotations

from typing import Final

from moorage.openstack.identity.errors import IdentityError, NotConnected

_BEFORE_OR_AFTER_A_BIND: Final = frozenset({401, 403, 404})
"""Keystone refused the caller without a bind, or bound successfully and missed an object."""


_FROM_A_PROXY: Final = frozenset({429, 502, 503})
"""Keystone itself reports a refused bind with 500."""


def may_be_failed_bind(error: IdentityError) -> bool:
    return not isinstance(error, NotConnected) and error.status not in _BEFORE_OR_AFTER_A_BIND | _FROM_A_PROXY
