"""Build a client spec whose adoption changes nothing on the server.

Secrets and logos stay unmanaged. SCIM tokens are not exported: the manifest names a Secret, and the provider is left
alone until that Secret exists.
"""

from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject
from moorage.pocketid.client_settings import SETTINGS
from moorage.pocketid.rest.models import CIMD, Access, Client, Grant, GroupName, ScimProvider
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.usergroup import KIND as GROUP

from .drafts import Draft, Refs, RequiredSecret, Undeclarable, omit_empty
from .inventory import Inventory

TOKEN: Final = "token"  # noqa: S105 - name of a data key


def client_draft(client: Client, name: str, inventory: Inventory, refs: Refs) -> Draft | Undeclarable:
    if client.raw.get("disabled"):
        return Undeclarable("it is disabled, which a manifest cannot express; enable or delete it first")

    grants = [item for item in inventory.grants.get(client.id, ()) if item.access.grants_anything]
    lost = sorted(item.api.resource for item in grants if (API.kind, item.api.id) not in refs)
    if lost:
        return Undeclarable(f"it has access to {', '.join(lost)}, which is not exported")
    provider = inventory.providers.get(client.id)
    token = _token(provider, name)
    spec = {
        "clientID": client.id,
        **({} if client.client_type == CIMD else _own(client, name)),
        **_settings(client),
        **({"allowedUserGroups": _groups(client.groups or (), refs)} if client.is_group_restricted else {}),
        **omit_empty(apiAccess=_accesses(grants, refs), scim=_scim(provider, token)),
        "logo": {"autoGenerate": False},
        "deletionPolicy": "Retain",
    }
    return Draft(spec, (token,) if token else ())


def _settings(client: Client) -> JsonObject:
    """Return the settings that also apply to metadata-document clients."""
    return omit_empty(notes=client.raw.get("notes")) | _plain_settings(client, standard_only=False)


def _plain_settings(client: Client, *, standard_only: bool) -> JsonObject:
    """The client's settings that differ from their defaults, by manifest field.

    An invalid lifetime such as 0 is kept, so that the validation error names it.
    """
    return {
        setting.field: client.raw[setting.api_name]
        for setting in SETTINGS
        if setting.standard_only == standard_only
        and client.raw.get(setting.api_name) not in (None, "", setting.default)
    }


def _own(client: Client, name: str) -> JsonObject:
    """Return the settings of a standard client. Public clients have no secret and always use PKCE."""
    raw = client.raw
    public = client.is_public
    return omit_empty(
        name=None if client.name == name else client.name,
        callbackUrls=list(raw.get("callbackURLs") or ()),
        logoutCallbackUrls=list(raw.get("logoutCallbackURLs") or ()),
        **_plain_settings(client, standard_only=True),
        isPublic=public,
        pkceEnabled=bool(raw.get("pkceEnabled")) and not public,
        federatedIdentities=[_identity(item) for item in client.federated_identities],
        secret={} if public else {"storeClientSecret": False},
    )


def _identity(identity: JsonObject) -> JsonObject:
    """Keep an empty issuer, so that the validation error names it."""
    keys = [{"value": key} for key in identity.get("publicKeys") or ()]
    texts = {member: identity.get(member) for member in ("subject", "audience", "jwks")}
    replay = bool(identity.get("replayProtection"))
    return {"issuer": identity.get("issuer") or "", **omit_empty(**texts, publicKeys=keys, replayProtection=replay)}


def _groups(groups: Iterable[GroupName], refs: Refs) -> list[JsonObject]:
    found = [refs.get((GROUP.kind, group.id)) or {"groupName": group.name} for group in groups]
    return sorted(found, key=lambda ref: sorted(ref.items()))


def _accesses(grants: Iterable[Grant], refs: Refs) -> list[JsonObject]:
    found = [{"apiRef": refs[API.kind, grant.api.id], **_access(grant)} for grant in grants]
    return sorted(found, key=lambda entry: str(entry["apiRef"]["name"]))


def _access(grant: Grant) -> JsonObject:
    """List permissions by key. A flow without permissions needs its explicit flag."""
    access: Access = grant.access
    keys = {item.id: item.key for item in grant.api.permissions}
    delegated, own = (
        sorted(keys.get(id, id) for id in ids) for ids in (access.user_delegated_permissions, access.client_permissions)
    )
    return omit_empty(
        delegatedPermissions=delegated,
        clientPermissions=own,
        delegatedAccess=access.user_delegated and not delegated,
        clientAccess=access.client and not own,
    )


def _token(provider: ScimProvider | None, name: str) -> RequiredSecret | None:
    if provider is None or not provider.is_authenticated:
        return None
    return RequiredSecret(f"{name}-scim", TOKEN, f"the bearer token of {provider.endpoint}")


def _scim(provider: ScimProvider | None, token: RequiredSecret | None) -> JsonObject | None:
    if provider is None:
        return None
    ref = {"name": token.secret, "key": token.key} if token else None
    return omit_empty(
        endpoint=provider.endpoint,
        tokenSecretRef=ref,
        disabled=provider.disabled,
        skipGroups=provider.skip_groups,
        skipCertVerify=provider.skip_cert_verify,
    )
