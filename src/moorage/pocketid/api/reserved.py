"""Detect an API that has one of the audiences which Pocket-ID 3 reserves. Version 2 accepts it."""

from collections.abc import Iterator, Sequence

from moorage.core.meta import JsonObject, Key, key_of, namespaced_key
from moorage.pocketid.rest.models import audience, reserved_resources
from moorage.pocketid.tenancy.selection import declared_issuer, external_address, home_instance
from moorage.pocketid.types.api import KIND
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.schema.review import LateRefusal


def reservation(resource: str, app_url: str, *, exists: bool) -> str:
    """Explain that the resource is reserved, or return ""."""
    if audience(resource).lower() not in reserved_resources(app_url):
        return ""

    fix = "choose another resource"
    if exists:
        fix = "before an upgrade, move its clients to another API, set deletionPolicy: Delete, and delete this resource"
    return f"spec.resource: Pocket-ID 3 reserves {resource} for itself, and may not start with such an API; {fix}"


def find_warnings(admitted: Sequence[JsonObject], stored: Sequence[JsonObject]) -> Iterator[tuple[str, Key, str]]:
    """Check each API against the instances that `lint` sees. Only a new one is refused."""
    instances = [obj for obj in admitted if obj["kind"] == INSTANCE.kind]
    existing = {namespaced_key(obj) for obj in stored if obj["kind"] == KIND.kind}

    for api in (obj for obj in admitted if obj["kind"] == KIND.kind):
        instance = home_instance(api, instances)
        app_url = (declared_issuer(instance) or external_address(instance)) if instance else ""
        exists = key_of(api) in existing
        if app_url and (why := reservation(api["spec"]["resource"], app_url, exists=exists)):
            yield KIND.kind, key_of(api), why if exists else LateRefusal(why)
