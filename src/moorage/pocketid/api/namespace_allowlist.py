"""Find clients whose grants violate an API's namespace allowlist."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from moorage.core.meta import JsonObject, is_terminating
from moorage.pocketid.rest.models import Holder, nfc
from moorage.pocketid.tenancy.client_conflicts import has_client
from moorage.pocketid.tenancy.namespaces import admits
from moorage.pocketid.tenancy.selection import applies_to


@dataclass(frozen=True, slots=True)
class ClientClaims:
    """Client ownership on one instance. `by` returns the resources that claim an `id:...` or `name:...` key."""

    by: Callable[[str], Sequence[JsonObject]]
    instance: JsonObject
    instances: Sequence[JsonObject]


def is_disallowed(api: JsonObject, holder: Holder, claimed: ClientClaims) -> bool:
    """Whether no resource in an allowed namespace owns the client.

    An unowned client counts as allowed if such a resource may be creating it: grants are written before the status.
    """
    known = [item for item in claimed.by(f"id:{holder.id}") if not is_terminating(item)]
    having = [item for item in known if has_client(item, claimed.instance, claimed.instances, holder.id)]
    if having:
        return not any(_admitted(api, item) for item in having)
    coming = [*known, *claimed.by(f"name:{nfc(holder.name)}")]
    return not any(_admitted(api, item) and _may_be_creating(item, claimed) for item in coming)


def _admitted(api: JsonObject, client: JsonObject) -> bool:
    return admits(api, client["metadata"]["namespace"])


def _may_be_creating(client: JsonObject, claimed: ClientClaims) -> bool:
    return (
        not is_terminating(client)
        and applies_to(client, claimed.instance)
        and not has_client(client, claimed.instance, claimed.instances)
    )
