"""Observe a deployed server's children, referenced Secrets and pod failures.

StatefulSets and HTTPRoutes are fetched by name instead of watched, because the API server may not serve them.
"""

from collections.abc import Awaitable, Iterator
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject, Key, ResourceType, status_of
from moorage.core.remote_errors import redact
from moorage.kube.errors import NotFound
from moorage.kube.resources import CONFIG_MAPS, DEPLOYMENTS, PODS, PVCS, SECRETS, SERVICES, STATEFUL_SETS
from moorage.pocketid.instance.state import InstanceState, Inventory, WorkloadState
from moorage.pocketid.lifecycle.client_factory import build_client
from moorage.pocketid.lifecycle.credentials import ClientUnavailable, data_text
from moorage.pocketid.rest.errors import PocketIDError
from moorage.pocketid.settings import settings
from moorage.pocketid.types.instance import KEY_SUFFIX, PocketIDInstance
from moorage.pocketid.types.named_objects import named_objects
from moorage.pocketid.types.value_sources import secret_of
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.pod_failures import SERVING
from moorage.runtime.failures.workload_failures import workload_failures
from moorage.runtime.projection import rolled_out

from . import pods
from .children import CACHE, DATA, ENCRYPTION_KEY, HTTP_ROUTES, KINDS, SETTINGS, name_of, selector
from .claims import controlled_claims
from .environment import env_secret_refs, references
from .images import is_moving
from .render import route_name
from .upgrades import crosses_to_version_3

OPTIONAL_TYPES: Final = (DEPLOYMENTS, SERVICES, PVCS)
"""An operator that serves only external instances may lack the rights to these."""
WATCHED: Final = (SECRETS, *OPTIONAL_TYPES)

_MIN_REDACTED_LENGTH: Final = 4
"""Redacting shorter values would make messages unreadable."""


def missing_right(ctx: ReconcileContext) -> str:
    """Return the API server's refusal to list a type of child, or "". The cache of that type proves nothing."""
    return next(filter(None, (ctx.cache.reflector(rt).denial for rt in OPTIONAL_TYPES)), "")


async def children(ctx: ReconcileContext, instance: PocketIDInstance) -> WorkloadState:
    namespace = instance.metadata.namespace
    live = dict[tuple[str, str], JsonObject]()
    for rt, name in _names(instance):
        found = await _found(ctx, rt, Key(namespace, name))
        if found is not None:
            live[rt.kind, name] = {**found, "apiVersion": rt.api_version, "kind": rt.kind}
    read = {name: ctx.cache.get(SECRETS, Key(namespace, name)) for name in referenced_secrets(instance)}
    sources = {name: secret for name, secret in read.items() if secret is not None}
    workload = live.get((instance.spec.deployment_type, instance.metadata.name))
    failure = await _pod_failure(ctx, instance, workload) if workload and not rolled_out(workload) else ""
    image = pods.written_image(instance.spec) or settings().image
    claims = controlled_claims(ctx, namespace, instance.metadata.uid)
    missing = await missing_pod_inputs(ctx, instance) if workload else ()
    image_id = await _image_id(ctx, instance, workload) if workload else ""
    return WorkloadState(
        image, live, sources, failure, missing_inputs=missing, controlled_claims=claims, image_id=image_id
    )


async def _image_id(ctx: ReconcileContext, instance: PocketIDInstance, workload: JsonObject) -> str:
    """Find out what a moving tag stands for in the running pod. Any other tag needs no request."""
    container = pods.server_container(workload["spec"]["template"])
    if not is_moving(container.get("image", "")):
        return ""
    statuses = (item for pod in await _pods(ctx, instance) for item in status_of(pod).get("containerStatuses") or ())
    return next((item.get("imageID", "") for item in statuses if item["name"] == container["name"]), "")


async def _pods(ctx: ReconcileContext, instance: PocketIDInstance) -> list[JsonObject]:
    chosen = ",".join(f"{name}={value}" for name, value in selector(instance.metadata.name).items())
    return list((await ctx.client.list(PODS, instance.metadata.namespace, labels=chosen)).items)


async def with_inventory(ctx: ReconcileContext, obj: JsonObject, state: InstanceState) -> InstanceState:
    """Read the objects that a pending upgrade to version 3 could break."""
    if state.deployed is None or not crosses_to_version_3(state, state.deployed):
        return state

    client = build_client(ctx, obj)
    if isinstance(client, ClientUnavailable):
        return state

    inventory = Inventory(
        apis=await _or_none(client.list_apis()),
        clients=await _or_none(client.list_oidc_clients()),
        groups=await _or_none(client.list_user_groups()),
        users=await _or_none(client.list_users(with_groups=False)),
    )
    return replace(state, inventory=inventory)


async def _or_none[T](listing: Awaitable[T]) -> T | None:
    try:
        return await listing
    except PocketIDError:
        return None


def _names(instance: PocketIDInstance) -> Iterator[tuple[ResourceType, str]]:
    yield from ((SECRETS, name) for name in generated_secrets(instance))
    yield from ((PVCS, name) for name in claim_names(instance))
    yield SERVICES, instance.metadata.name
    yield KINDS[instance.spec.deployment_type], instance.metadata.name
    desired = {route_name(instance), instance.status.route_name} - {None}
    yield from ((HTTP_ROUTES, name) for name in sorted(map(str, desired)))


def generated_secrets(instance: PocketIDInstance) -> tuple[str, ...]:
    return tuple(name_of(instance, suffix) for suffix in (ENCRYPTION_KEY, KEY_SUFFIX, SETTINGS))


def claim_names(instance: PocketIDInstance) -> tuple[str, ...]:
    volumes = {DATA: instance.spec.volume, CACHE: instance.spec.cache}
    return tuple(volume.existing_claim or name_of(instance, suffix) for suffix, volume in volumes.items())


def referenced_secrets(instance: PocketIDInstance) -> set[str]:
    found = {item.secret for item in references(instance.spec)} | {name for name, _ in env_secret_refs(instance.spec)}
    key = instance.spec.encryption_key
    ref = secret_of(key.value_from) if key is not None else None
    return found | {ref.name} if ref is not None else found


async def missing_pod_inputs(ctx: ReconcileContext, instance: PocketIDInstance) -> tuple[str, ...]:
    """Return an error message for each missing Secret, ConfigMap or key that the pod reads itself.

    The old pod stops first, so a missing one is an outage.
    """
    spec = dict(instance.spec.to_wire())
    if ctx.cache.get(SECRETS, Key(instance.metadata.namespace, name_of(instance, ENCRYPTION_KEY))):
        spec.pop("encryptionKey", None)  # the pod gets the held key, whatever this field names

    errors = []
    for item in named_objects(spec):
        # The operator copies the Secrets of all other fields, and checks them when it does.
        read_by_pod = item.kind == "ConfigMap" or item.path.startswith(("spec.env[", "spec.podTemplate."))
        if item.optional or not read_by_pod:
            continue

        rt = SECRETS if item.kind == "Secret" else CONFIG_MAPS
        found = await _found(ctx, rt, Key(instance.metadata.namespace, item.name))
        if found is None:
            errors.append(f'{item.path}: {item.kind} "{item.name}" does not exist; create it, or correct the name')
        elif item.key and item.key not in (found.get("data") or {}):
            errors.append(f'{item.path}: {item.kind} "{item.name}" has no key "{item.key}"; add it')

    return tuple(errors)


async def _found(ctx: ReconcileContext, rt: ResourceType, key: Key) -> JsonObject | None:
    if rt in WATCHED:
        return ctx.cache.get(rt, key)
    try:
        return await ctx.client.get(rt, key)
    except NotFound:
        return None


async def _pod_failure(ctx: ReconcileContext, instance: PocketIDInstance, workload: JsonObject) -> str:
    """Return why the pod does not run, with the instance's secrets redacted."""
    stateful = [workload] if workload["kind"] == STATEFUL_SETS.kind else []
    causes = await workload_failures(
        ctx, await _pods(ctx, instance), stateful, lambda text: redact(text, _secret_values(ctx, instance))
    )
    return causes.get(SERVING, "")


def _secret_values(ctx: ReconcileContext, instance: PocketIDInstance) -> Iterator[str]:
    for name in {*generated_secrets(instance), *referenced_secrets(instance)}:
        secret = ctx.cache.get(SECRETS, Key(instance.metadata.namespace, name))
        if secret is not None:
            found = [data_text(secret, key) for key in secret.get("data") or ()]
            yield from (text for text in found if len(text) >= _MIN_REDACTED_LENGTH)
