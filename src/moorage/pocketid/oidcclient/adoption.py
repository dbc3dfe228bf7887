"""Keep the first adoption of an existing client from weakening it by omission."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from moorage.pocketid.references import ALLOW_WEAKER
from moorage.pocketid.rest_types import Client

from .seen import Seen
from .types import Spec
from .wanted import is_newborn, members, own_id

_PROTECTIONS: Final = ("pkceEnabled", "requiresReauthentication", "requiresPushedAuthorizationRequests")
_DEFAULT_LIFETIMES: Final = {
    "accessTokenDurationMinutes": Spec().access_token_duration_minutes,
    "refreshTokenDurationMinutes": Spec().refresh_token_duration_minutes,
}


def weakened_settings(seen: Seen) -> list[str]:
    """List the fields that block adoption, each with the value that keeps the server's setting."""
    client = seen.found
    # pocket-id-operator records the client ID but not the instance.
    first_adoption = seen.adopted or seen.client.status.instance is None
    if client is None or not first_adoption or seen.annotations.get(ALLOW_WEAKER) == "true":
        return []
    if seen.created or is_newborn(seen, client) or client.id == own_id(seen):
        return []
    return list(_weakened(seen, client))


def _weakened(seen: Seen, client: Client) -> Iterator[str]:
    """The API server fills in defaults, so a field at its default value counts as omitted."""
    desired, spec = members(seen, client), seen.client.spec
    if client.is_group_restricted and seen.groups.restricted is False and spec.allowed_user_groups is None:
        yield "spec.allowedUserGroups: the groups allowed now"
    for name in _PROTECTIONS:
        if client.raw.get(name) and desired.get(name) is False:
            yield f"spec.{name}: true"
    for name, default in _DEFAULT_LIFETIMES.items():
        current = client.raw.get(name)
        if isinstance(current, int) and 0 < current < default and desired[name] == default:
            yield f"spec.{name}: {current}"
    protected = {
        (item.get("issuer"), item.get("subject") or "")
        for item in client.federated_identities
        if item.get("replayProtection")
    }
    for index, identity in enumerate(spec.federated_identities or ()):
        if (identity.issuer, identity.subject or "") in protected and not identity.replay_protection:
            yield f"spec.federatedIdentities[{index}].replayProtection: true"
