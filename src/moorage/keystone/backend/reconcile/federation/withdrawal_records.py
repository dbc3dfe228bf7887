"""The records from which a returning backend gives its users their roles back.

They are in Keystone, because the deleted backend leaves nothing else. Each is a disabled service without endpoints,
which only administrators can write. A user's own attributes would let a domain's manager add any role to the record.
"""

from collections.abc import Collection
from contextlib import suppress
from itertools import batched
from typing import Final, NamedTuple

from pydantic import BaseModel, ConfigDict, ValidationError

from moorage.core.digest import json_digest
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import InvalidResponse, NotFound
from moorage.openstack.identity.requests import quoted

SERVICE_TYPE: Final = "moorage-withdrawn-roles"
_DESCRIPTION: Final = (
    "Roles that users get back when their identity backend returns. Delete it to revoke them for good."
)
_PATHS_PER_RECORD: Final = 200
"""MariaDB stores 64 KiB for a service, and a path has at most 260 characters."""


class Withdrawal(BaseModel):
    """Identifies the deletion that took the roles away. `source` is a digest of how the users are identified."""

    model_config = ConfigDict(frozen=True)

    provider: str
    domain: str
    source: str
    deletion: str


class _Content(BaseModel):
    withdrawal: Withdrawal
    paths: tuple[str, ...]


class Record(NamedTuple):
    """`paths` are those of role assignments and group memberships in the Identity API."""

    service: str
    withdrawal: Withdrawal
    paths: tuple[str, ...]


async def read_records(identity: Identity, provider: str, domain: str) -> list[Record]:
    records = []
    for service in await identity.pages("/services", "services", {"type": SERVICE_TYPE}):
        try:
            content = _Content.model_validate(service.get("moorage"))
        except ValidationError:
            raise InvalidResponse(f"service {service['id']}", "is not a record of withdrawn roles; delete it") from None

        if (content.withdrawal.provider, content.withdrawal.domain) == (provider, domain):
            records.append(Record(service["id"], content.withdrawal, content.paths))
    return records


async def store_records(identity: Identity, withdrawal: Withdrawal, paths: Collection[str]) -> None:
    for part in batched(sorted(paths), _PATHS_PER_RECORD, strict=False):
        content = _Content(withdrawal=withdrawal, paths=part).model_dump(mode="json")
        name = f"moorage-{withdrawal.provider}-{json_digest(content)[:8]}"

        service = {"type": SERVICE_TYPE, "name": name, "description": _DESCRIPTION, "enabled": False}
        await identity.call("POST", "/services", body={"service": service | {"moorage": content}})


async def delete_record(identity: Identity, record: Record) -> None:
    with suppress(NotFound):
        await identity.call("DELETE", f"/services/{quoted(record.service)}")
