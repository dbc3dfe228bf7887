"""Observe a deployed server's children, referenced Secrets and pod failures.

StatefulSets and HTTPRoutes are fetched by name instead of watched, because the API server may not serve them.
"""

from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.core.remote_errors import redact
from moorage.kube.errors import NotFound
from moorage.kube.resources import CONFIG_MAPS, DEPLOYMENTS, PODS, PVCS, SECRETS, SERVICES, STATEFUL_SETS
from moorage.pocketid.instance.state import WorkloadState
from moorage.pocketid.lifecycle.client_factory import data_text
from moorage.pocketid.settings import settings
from moorage.pocketid.types.instance import KEY_SUFFIX, PocketIDInstance
from moorage.pocketid.types.named_objects import named_objects
from moorage.pocketid.types.value_sources import secret_of
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.pod_failures import SERVING
from moorage.runtime.failures.workload_failures import workload_failures
from moorage.runtime.projection import rolled_out

from .children import DATA, ENCRYPTION_KEY, HTTP_ROUTES, KINDS, SETTINGS, name_of, selector
from .claims import controlled_claims
from .environment import env_secret_refs, references
from .render import route_name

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
    image = instance.spec.image or settings().image
    claims = controlled_claims(ctx, namespace, instance.metadata.uid)
    missing = await missing_pod_inputs(ctx, instance) if workload else ()
    return WorkloadState(image, live, sources, failure, missing_inputs=missing, controlled_claims=claims)


def _names(instance: PocketIDInstance) -> Iterator[tuple[ResourceType, str]]:
    yield from ((SECRETS, name) for name in generated_secrets(instance))
    yield PVCS, claim(instance)
    yield SERVICES, instance.metadata.name
    yield KINDS[instance.spec.deployment_type], instance.metadata.name
    desired = {route_name(instance), instance.status.route_name} - {None}
    yield from ((HTTP_ROUTES, name) for name in sorted(map(str, desired)))


def generated_secrets(instance: PocketIDInstance) -> tuple[str, ...]:
    return tuple(name_of(instance, suffix) for suffix in (ENCRYPTION_KEY, KEY_SUFFIX, SETTINGS))


def claim(instance: PocketIDInstance) -> str:
    return instance.spec.volume.existing_claim or name_of(instance, DATA)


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
    chosen = ",".join(f"{name}={value}" for name, value in selector(instance.metadata.name).items())
    found = await ctx.client.list(PODS, instance.metadata.namespace, labels=chosen)
    stateful = [workload] if workload["kind"] == STATEFUL_SETS.kind else []
    causes = await workload_failures(
        ctx, found.items, stateful, lambda text: redact(text, _secret_values(ctx, instance))
    )
    return causes.get(SERVING, "")


def _secret_values(ctx: ReconcileContext, instance: PocketIDInstance) -> Iterator[str]:
    for name in {*generated_secrets(instance), *referenced_secrets(instance)}:
        secret = ctx.cache.get(SECRETS, Key(instance.metadata.namespace, name))
        if secret is not None:
            found = [data_text(secret, key) for key in secret.get("data") or ()]
            yield from (text for text in found if len(text) >= _MIN_REDACTED_LENGTH)
