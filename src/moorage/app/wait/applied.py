"""Find the resources whose status shows the result of an apply."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import product

from moorage.app.connection.selection import Named
from moorage.app.resources.apply import Applied
from moorage.app.resources.triggers import annotate, reconcile_request, request_fresh_status
from moorage.app.systems import KINDS
from moorage.core.errors import TransportError
from moorage.core.meta import Key, is_terminating, key_of
from moorage.keystone.backend_settings.compare.ldap_lost_lines import ACCESS_EVENTS
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, NotFound
from moorage.kube.resources import CORE_EVENTS


async def prepare_wait(client: Client, applied: Sequence[Applied]) -> list[Named]:
    """Return the applied Moorage resources, and the others that use an applied Secret or ConfigMap.

    A changed Secret changes no generation, so its users are asked for a fresh status.
    """
    ours = {(kind.group, kind.kind) for kind in KINDS}
    declared = [item.named for item in applied if (item.named.resource.group, item.named.resource.kind) in ours]
    created = [item.named for item in applied if item.outcome == "created"]

    inputs = [item for item in applied if item.named.resource.kind in ("Secret", "ConfigMap")]
    if declared:
        inputs = [item for item in inputs if item.outcome != "unchanged"]

    users = await _users_of(client, {item.named.key for item in inputs})
    for named in users:
        if named not in created:
            await request_fresh_status(client, named)

    return list(dict.fromkeys([*declared, *users]))


async def refresh_status(client: Client, named: Named) -> None:
    """Ask for a fresh status if the resource uses a Secret or ConfigMap, whose changes leave its generation as it is.

    Raises Forbidden if the user may not annotate the resource.
    """
    with suppress(NotFound):  # a new resource reads the current values anyway
        obj = await client.get(*named)
        if any(_references(obj.get("spec"))):
            await annotate(client, named, obj, reconcile_request())


async def access_changes(client: Client, resources: Sequence[Named]) -> dict[str, str]:
    """Return the events that count the users whose access a backend's edits have changed, by each event's version."""
    backends = {named.key for named in resources if named.resource.kind == BACKEND.kind}

    changes = {}
    for namespace, reason in product({key.namespace for key in backends}, ACCESS_EVENTS):
        with suppress(Forbidden, TransportError):  # the wait's own result matters more
            for event in (await client.list(CORE_EVENTS, namespace, fields=f"reason={reason}")).items:
                key = Key(namespace, event["involvedObject"]["name"])
                if key in backends:
                    changes[event["metadata"]["resourceVersion"]] = f"{key}: {reason}: {event['message']}"

    return changes


async def _users_of(client: Client, inputs: set[Key]) -> list[Named]:
    users = []
    for namespace in sorted({key.namespace for key in inputs}):
        for kind in KINDS:
            try:
                listing = await client.list(kind.resource, namespace)
            except Forbidden, NotFound:
                continue

            for obj in listing.items:
                used = {Key(namespace, name) for name in _references(obj.get("spec"))}
                if used & inputs and not is_terminating(obj):
                    users.append(Named(kind.resource, key_of(obj)))

    return users


def _references(value: object, *, is_reference: bool = False) -> Iterator[str]:
    """Yield the text in and below each field that has Secret or ConfigMap in its name."""
    if isinstance(value, str) and is_reference:
        yield value
    elif isinstance(value, list):
        for item in value:
            yield from _references(item, is_reference=is_reference)
    elif isinstance(value, dict):
        for name, item in value.items():
            names_input = "secret" in name.lower() or "configmap" in name.lower()
            yield from _references(item, is_reference=is_reference or names_input)
