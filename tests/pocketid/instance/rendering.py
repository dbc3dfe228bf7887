"""Parse an instance's spec and render its children, without an API server."""

from typing import Any

from tests.pocketid.admission import complete

from moorage.core.secret import SecretText
from moorage.pocketid.instance.admission import ADMISSION
from moorage.pocketid.instance.workload import pods, render
from moorage.pocketid.instance.workload.environment import secrets
from moorage.pocketid.types.instance import KIND, PocketIDInstance

ENCRYPTION, API = SecretText("the-encryption-key-of-the-case"), SecretText("the-api-key-of-the-case")


def parsed(spec: dict[str, Any]) -> PocketIDInstance:
    """Parse a spec into an instance, with defaults."""
    meta = {"name": "main", "namespace": "pocket-id", "uid": "the-uid", "generation": 1}
    body = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": meta, "spec": spec}
    return KIND.parse(complete(ADMISSION, body))


def children(instance: PocketIDInstance) -> list[dict[str, Any]]:
    """Render all children in creation order. A value from a user's Secret is derived from its key."""
    values = secrets(instance.spec, lambda secret, key: f"{key}-of-a-secret")
    pair = ("certificate", "key") if instance.spec.tls is not None else ()
    keys = pods.Keys(ENCRYPTION, API, values, pair)
    found = [
        render.encryption_key(instance, ENCRYPTION),
        render.api_key(instance, API),
        render.settings(instance, values),
        render.volume_claim(instance),
        render.service(instance),
        render.workload(instance, instance.spec.image or "pocket-id", keys),
        render.route(instance, name) if (name := render.route_name(instance)) else None,
    ]
    return [item for item in found if item is not None]
