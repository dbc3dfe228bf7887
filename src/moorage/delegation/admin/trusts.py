"""Report Keystone's trusts and the grants that would replace them."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import datetime, timedelta
from functools import cache, partial

from moorage.console.batch import Batch
from moorage.core.errors import TransportError
from moorage.core.meta import JsonObject
from moorage.delegation.models import utcnow
from moorage.openstack.clouds.responses import Absent

from .ceiling import ceiling_of_service
from .cloud import Cloud


def report(cloud: Cloud, services: Mapping[str, JsonObject], batch: Batch) -> list[JsonObject]:
    """Describe every usable trust. `services` are delegatable services by the trustee's user ID or name."""
    rows = []
    for trust in read_trusts(cloud, batch):
        service = services.get(trust["trustee_user_id"]) or services.get(trust["trustee"])
        rows.append(replacement(trust, service, utcnow()) | {"trustee": trust["trustee"]})
    return rows


def read_trusts(cloud: Cloud, batch: Batch) -> list[JsonObject]:
    """Return the trusts, each with the name of its `trustee`. Those that cannot be read remain in `batch`."""
    listing = cloud.read_keystone("OS-TRUST", "trusts")
    if listing.get("truncated"):
        raise TransportError("Keystone", "the list of trusts is truncated", "Unset list_limit in keystone.conf")

    name_of = cache(partial(user_name, cloud))
    trusts = []
    for summary in batch.each(listing["trusts"], trust_label):
        with batch.attempt(), suppress(Absent):  # expired, used up or just deleted
            trust = cloud.read_keystone("OS-TRUST", "trusts", summary["id"])["trust"]  # the list omits the roles
            trusts.append(trust | {"trustee": name_of(trust["trustee_user_id"])})
    return trusts


def trust_label(trust: JsonObject) -> str:
    return f"trust {trust['id']}"


def user_name(cloud: Cloud, user_id: str) -> str:
    try:
        return str(cloud.read_keystone("users", user_id)["user"]["name"])
    except Absent:
        return user_id


def replacement(trust: JsonObject, service: JsonObject | None, now: datetime) -> JsonObject:
    """Return a report row. `service_grant` is the request that the trustor would send, if one can replace the trust."""
    obstacles = list(_obstacles(trust, service))
    notes = list(_differences(trust))
    grant = None
    if service and not obstacles:
        expiry = trust.get("expires_at")
        limit = service["max_grant_lifetime"]
        if limit and (expiry is None or datetime.fromisoformat(expiry) > now + timedelta(seconds=limit)):
            expiry = None
            notes.append(f"the grant would expire after {limit} seconds")
        grant = {
            "grantee_client_id": service["client_id"],
            "project_id": trust["project_id"],
            "roles": [{"id": role["id"]} for role in trust["roles"]],
            "expires_at": expiry,
            "description": f"Replaces trust {trust['id']}",
        }
    return {
        "trust_id": trust["id"],
        "grantor_user_id": trust["trustor_user_id"],
        "trustee_user_id": trust["trustee_user_id"],
        "project_id": trust.get("project_id"),
        "roles": [role["name"] for role in trust["roles"]],
        "service": service["display_name"] if service else None,
        "service_grant": grant,
        "notes": obstacles + notes,
    }


def _obstacles(trust: JsonObject, service: JsonObject | None) -> Iterator[str]:
    if not trust.get("project_id") or not trust["roles"]:
        yield "a grant needs a project and a role"
    if trust.get("redelegated_trust_id"):
        yield "redelegated: the original user must grant directly"
    if service is None:
        yield "name the trustee's service with --map"
    elif not service["service_grants"]:
        yield "the service does not accept grants"
    else:
        ceiling = ceiling_of_service(service)
        above = (role["name"] for role in trust["roles"] if not ceiling.allows(role["id"], role["name"]))
        yield from (f"the service may not hold {name}" for name in above)


def _differences(trust: JsonObject) -> Iterator[str]:
    if not trust["impersonation"]:
        yield "new resources would belong to the grantor, not the trustee"
    if trust.get("remaining_uses") is not None:
        yield "grants have no use counter"
    if trust.get("redelegation_count"):
        yield "grants cannot be redelegated"
