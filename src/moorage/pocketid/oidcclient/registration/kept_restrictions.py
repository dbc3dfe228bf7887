"""Find the settings of a client that are stricter in Pocket-ID than the defaults in its spec."""

from collections.abc import Iterator
from typing import Final

from moorage.pocketid.client_settings import PKCE, PROTECTIONS
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.rest.models import Client
from moorage.pocketid.restrictions import Consent, Restriction
from moorage.pocketid.types.oidcclient import Spec

GROUPS: Final = "allowedUserGroups"
API_NAMES: Final = {GROUPS: "isGroupRestricted", **{setting.field: setting.api_name for setting in PROTECTIONS}}


def restrictions_of(state: ClientState, client: Client) -> Iterator[Restriction]:
    spec = state.client.spec

    if client.is_group_restricted and state.groups.restricted is False and not spec.allow_all_users:
        yield Restriction(GROUPS, GROUPS, "the groups allowed now", "true", lifting_path="allowAllUsers")

    for setting in PROTECTIONS:
        if setting is PKCE and (client.is_public or not spec.is_confidential):
            continue  # the server requires PKCE of a public client, so nobody chose it
        current = client.raw.get(setting.api_name)
        if setting.value(spec) == setting.default and setting.is_stricter(current, setting.default):
            yield Restriction.of(setting.field, current, setting.default)

    protected = {
        replay_protection_of(item.get("issuer"), item.get("subject"))
        for item in client.federated_identities
        if item.get("replayProtection")
    }
    for index, identity in enumerate(spec.federated_identities or ()):
        name = replay_protection_of(identity.issuer, identity.subject)
        if name in protected and not identity.replay_protection:
            yield Restriction.of(f"federatedIdentities[{index}].replayProtection", True, False, name)


def replay_protection_of(issuer: str | None, subject: str | None) -> str:
    """Name an identity's setting without its index, which changes when another entry is removed."""
    return f"replayProtection {issuer} {subject or ''}".rstrip()


def consent_of(state: ClientState) -> Consent:
    return Consent(set(_stated_defaults(state.client.spec)), state.client.status.stated_defaults, state.annotations)


def _stated_defaults(spec: Spec) -> Iterator[str]:
    for setting in PROTECTIONS:
        if setting.attribute in spec.model_fields_set and setting.value(spec) == setting.default:
            yield setting.field

    for identity in spec.federated_identities or ():
        if "replay_protection" in identity.model_fields_set and not identity.replay_protection:
            yield replay_protection_of(identity.issuer, identity.subject)


def kept_restrictions(state: ClientState, client: Client | None) -> list[Restriction]:
    return [] if client is None else consent_of(state).kept(restrictions_of(state, client))
