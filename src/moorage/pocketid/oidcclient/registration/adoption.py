"""Keep the first adoption of an existing client from weakening it by omission."""

from __future__ import annotations

from collections.abc import Iterator

from moorage.pocketid.client_settings import SETTINGS
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.rest.models import Client
from moorage.pocketid.types.references import ALLOW_WEAKER

from .desired import has_ownership_marker, managed_fields, own_id


def weakened_settings(state: ClientState) -> list[str]:
    """List the fields that block adoption, each with the value that keeps the server's setting."""
    client = state.found
    # pocket-id-operator records the client ID but not the instance.
    first_adoption = state.adopted or state.client.status.instance is None
    if client is None or not first_adoption or state.annotations.get(ALLOW_WEAKER) == "true":
        return []
    if state.created or has_ownership_marker(state, client) or client.id == own_id(state):
        return []
    return list(_weakened(state, client))


def _weakened(state: ClientState, client: Client) -> Iterator[str]:
    """Yield the spec settings that are needed so that adoption does not weaken the client's security.

    The API server fills in defaults, so a field at its default value counts as omitted.
    """
    desired = managed_fields(state, client)
    spec = state.client.spec

    if client.is_group_restricted and state.groups.restricted is False and spec.allowed_user_groups is None:
        yield "spec.allowedUserGroups: the groups allowed now"
    if client.raw.get("pkceEnabled") and desired.get("pkceEnabled") is False:
        yield "spec.pkceEnabled: true"

    for setting in SETTINGS:
        if not setting.protects or desired.get(setting.api_name) != setting.default:
            continue
        current = client.raw.get(setting.api_name)
        if setting.default is False and current:
            yield f"spec.{setting.field}: true"
        elif isinstance(current, int) and 0 < current < setting.default:
            yield f"spec.{setting.field}: {current}"

    protected = {
        (item.get("issuer"), item.get("subject") or "")
        for item in client.federated_identities
        if item.get("replayProtection")
    }
    for index, identity in enumerate(spec.federated_identities or ()):
        if (identity.issuer, identity.subject or "") in protected and not identity.replay_protection:
            yield f"spec.federatedIdentities[{index}].replayProtection: true"
