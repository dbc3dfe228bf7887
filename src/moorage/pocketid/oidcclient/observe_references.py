"""Read the Kubernetes objects that a client references: its Secrets, APIs and public keys."""

from collections.abc import Mapping
from dataclasses import replace

from moorage.core import conditions
from moorage.core.meta import JsonObject, Key, status_of
from moorage.core.secret import SecretText
from moorage.core.secret_data import decode_value
from moorage.kube.errors import NotFound as NoObject
from moorage.kube.resources import CONFIG_MAPS, SECRETS
from moorage.pocketid.lifecycle.client_factory import InstanceInfo, protected_secret_error
from moorage.pocketid.lifecycle.credentials import data_text
from moorage.pocketid.rest.models import Access
from moorage.pocketid.tenancy.namespaces import admits, allowing_line
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.client_access import ApiAccess
from moorage.pocketid.types.oidcclient import PocketIDOIDCClient
from moorage.runtime.context import ReconcileContext

from .credentials.render import foreign, owned
from .credentials.secrets import declared_secret_error, source_version
from .registration.identities import resolved, source_of
from .state import Apis, ClientState, CredentialsSecrets, Declared, DesiredGrant, Fault, Identities


async def with_references(ctx: ReconcileContext, state: ClientState) -> ClientState:
    client = state.client
    apis, audiences = _apis(ctx, state)
    return replace(
        state,
        credentials=credentials_secrets(ctx, client),
        declared=await _declared(ctx, client),
        identities=await _identities(ctx, client),
        apis=apis,
        audiences=audiences,
    )


def credentials_secrets(ctx: ReconcileContext, client: PocketIDOIDCClient) -> CredentialsSecrets:
    namespace = client.metadata.namespace
    live = ctx.cache.get(SECRETS, Key(namespace, client.secret_name))
    recorded = client.status.credentials
    former = None
    if recorded is not None and recorded.secret_name != client.secret_name:
        former = ctx.cache.get(SECRETS, Key(namespace, recorded.secret_name))
    if former is not None and not owned(former, client):
        former = None
    if live is not None and not owned(live, client):
        reason = protected_secret_error(ctx, live)
        return CredentialsSecrets(None, former, f"spec.secret.name: {reason}" if reason else foreign(client))
    return CredentialsSecrets(live, former)


async def _declared(ctx: ReconcileContext, client: PocketIDOIDCClient) -> Declared | None:
    """Read the declared secret, bypassing the cache."""
    ref = client.spec.client_secret_ref
    if ref is None:
        return None
    value = None
    revision = ""
    try:
        secret = await ctx.client.get(SECRETS, Key(client.metadata.namespace, ref.name))
    except NoObject:
        secret = {"metadata": {}}
    else:
        if reason := protected_secret_error(ctx, secret):
            return Declared(None, source_version(ref.name, ref.key, revision), f"clientSecretRef: {reason}")
    if ref.key in (secret.get("data") or {}):
        value = SecretText(data_text(secret, ref.key, whole=True))
        revision = secret["metadata"].get("resourceVersion") or ""
    fault = declared_secret_error(value, f"{ref.name}/{ref.key}", ref.name, client.secret_name)
    return Declared(value, source_version(ref.name, ref.key, revision), fault or "")


def _apis(ctx: ReconcileContext, state: ClientState) -> tuple[Apis, Mapping[Key, str]]:
    """Resolve `apiAccess` to desired grants and audiences."""
    client = state.client
    grants: list[DesiredGrant] = []
    faults: list[Fault] = []
    audiences: dict[Key, str] = {}
    disallowed: set[str] = set()
    references: dict[str, str | None] = {}

    for entry in client.spec.api_access or ():
        key = Key(entry.api_ref.namespace or client.metadata.namespace, entry.api_ref.name)
        api = ctx.cache.get(API.resource, key)
        reference = f"{API.kind} {key}"
        references[reference] = _api_id(api, state.instance) or state.last_resolved(reference)

        if api is None:
            faults.append(Fault("APIAccessReconcileError", f"PocketIDAPI {key} {ctx.cache.absence(API.resource, key)}"))
            continue
        found = _desired_grant(key, api, entry, state.instance)
        api_id = status_of(api).get("apiID") or ""
        if not admits(api, state.key.namespace, is_in_use=api_id in (client.status.managed_apis or ())):
            disallowed.add(api_id)
            reason = (
                f"PocketIDAPI {key} does not allow clients from namespace {state.key.namespace}; its owner can"
                f" declare spec.{allowing_line(api, state.key.namespace)}"
            )
            found = Fault("NotPermitted", reason)
        if isinstance(found, Fault):
            faults.append(found)
            continue
        audiences[key] = found.audience
        if found.access.grants_anything:
            grants.append(found)
        else:
            del references[reference]  # an entry that grants nothing keeps nothing

    return Apis(tuple(grants), tuple(faults), frozenset(disallowed), references=references), audiences


def _api_id(api: JsonObject | None, instance: InstanceInfo | None) -> str | None:
    if api is None or instance_mismatch(api, instance):
        return None
    return status_of(api).get("apiID")


def _desired_grant(key: Key, api: JsonObject, entry: ApiAccess, instance: InstanceInfo | None) -> DesiredGrant | Fault:
    if (reason := instance_mismatch(api, instance)) is not None:
        return Fault("APIAccessReconcileError", f"PocketIDAPI {key} {reason}")
    status = status_of(api)
    if not status.get("apiID") or not conditions.is_ready(api):
        return Fault("APIAccessReconcileError", f"PocketIDAPI {key} is not ready")
    ids = {item["key"]: item["id"] for item in status.get("permissions") or ()}
    desired = (*(entry.delegated_permissions or ()), *(entry.client_permissions or ()))
    if missing := sorted({name for name in desired if name not in ids}):
        return Fault("APIAccessReconcileError", f"PocketIDAPI {key} has no permission {', '.join(missing)}")
    delegated, own = (
        frozenset(ids[name] for name in names or ())
        for names in (entry.delegated_permissions, entry.client_permissions)
    )
    access = Access(entry.delegates, entry.uses_client_credentials, delegated, own)
    return DesiredGrant(key.name, status["apiID"], status.get("resource") or "", access)


async def _identities(ctx: ReconcileContext, client: PocketIDOIDCClient) -> Identities:
    """Resolve federated identities, reading referenced keys past the cache."""
    identities = client.spec.federated_identities or ()
    sources = {
        source
        for identity in identities
        for entry in identity.public_keys or ()
        if (source := source_of(entry)) is not None
    }
    contents = {source: await _content(ctx, client.metadata.namespace, source) for source in sorted(sources)}
    return resolved(identities, contents)


async def _content(ctx: ReconcileContext, namespace: str, source: tuple[str, str, str]) -> bytes | str | None:
    kind, name, key = source
    try:
        obj = await ctx.client.get(SECRETS if kind == "Secret" else CONFIG_MAPS, Key(namespace, name))
    except NoObject:
        return None
    if kind == "Secret" and (reason := protected_secret_error(ctx, obj)):
        return reason

    plain = (obj.get("data") or {}).get(key) if kind == "ConfigMap" else None
    if plain is not None:
        return str(plain).encode(errors="surrogatepass")
    encoded = (obj.get("data" if kind == "Secret" else "binaryData") or {}).get(key)
    return None if encoded is None else decode_value(encoded) or b""


def instance_mismatch(obj: JsonObject, instance: InstanceInfo | None) -> str | None:
    bound = status_of(obj).get("instance")
    if not bound or instance is None or Key(bound["namespace"], bound["name"]) == instance.key:
        return None
    return f"belongs to another PocketIDInstance ({bound['namespace']}/{bound['name']})"
