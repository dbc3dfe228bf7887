"""Read the objects of a service's features from the API server."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager

from moorage.core.conditions import Condition, find
from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.kube.errors import Forbidden, NotFound
from moorage.runtime.context import ReconcileContext

from .feature import Feature, Observed


async def observe_features(
    ctx: ReconcileContext, namespace: str, features: Iterable[Feature], stored: Sequence[Condition]
) -> Observed:
    """Read what the features need. Unwanted children are looked up only while the feature's condition is stored."""
    desired: list[tuple[ResourceType, str]] = []
    live: dict[tuple[str, str], JsonObject] = {}
    unavailable: dict[ResourceType, str] = {}

    for feature in features:
        was_used = find(stored, feature.condition) is not None
        if feature.listed is None:
            desired += [(need.resource, need.name) for need in feature.needs]
            desired += feature.observed
            desired += feature.unwanted if was_used else ()
        elif feature.needs or was_used:
            resource, labels = feature.listed
            with _optional_api(resource, unavailable):
                for item in (await ctx.client.list(resource, namespace, labels=labels)).items:
                    live[resource.kind, item["metadata"]["name"]] = item

    for resource, name in dict.fromkeys(desired):
        key = Key(namespace, name)
        with _optional_api(resource, unavailable):
            found = ctx.cache.get(resource, key) if ctx.cache.holds(resource) else await ctx.client.get(resource, key)
            if found is not None:
                live[resource.kind, name] = found

    return Observed(live, unavailable)


@contextmanager
def _optional_api(resource: ResourceType, unavailable: dict[ResourceType, str]) -> Iterator[None]:
    """Record why a read shows that an API cannot be used."""
    try:
        yield
    except Forbidden:
        unavailable[resource] = f"the operator may not read {resource.group_resource}; apply this version's RBAC rules"
    except NotFound as error:
        if not error.details.get("name"):  # a missing object is named, and an unknown kind is not
            unavailable[resource] = (
                f"this cluster does not serve {resource.group_resource}/{resource.version}; install its CRD"
            )
