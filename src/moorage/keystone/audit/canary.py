"""The temporary identity provider of the header check. Nobody can log in through it, even if it is left behind."""

import re
import secrets
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Final

from moorage.core.errors import MoorageError, TransportError
from moorage.core.meta import JsonObject
from moorage.keystone.access.api import Api
from moorage.openstack.identity.errors import Forbidden, NotFound

PROVIDERS: Final = "/OS-FEDERATION/identity_providers"
MAPPINGS: Final = "/OS-FEDERATION/mappings"
_PREFIX: Final = "moorage-header-check-"
_NAME: Final = re.compile(_PREFIX + "[0-9a-f]{12}")
_DESCRIPTION: Final = "Temporary object of `moorage keystone audit --check-headers`. It is safe to delete."
_CONTRADICTION: Final = [
    {
        "remote": [{"type": "MOORAGE_UNSET", condition: ["1"]} for condition in ("any_one_of", "not_any_of")],
        "local": [{"user": {"name": "moorage-header-check"}}],
    }
]


def is_canary_provider(provider: JsonObject) -> bool:
    return bool(_NAME.fullmatch(provider["id"])) and provider.get("description") == _DESCRIPTION


def is_canary_mapping(mapping: JsonObject) -> bool:
    return bool(_NAME.fullmatch(mapping["id"])) and mapping["rules"] == _CONTRADICTION


@dataclass(frozen=True, slots=True)
class Canary:
    api: Api
    name: str

    @property
    def path(self) -> str:
        return f"{PROVIDERS}/{self.name}"

    def enable(self) -> None:
        self.api.call("PATCH", self.path, body={"identity_provider": {"enabled": True}})

    def read_issuer_from(self, variable: str, protocol: str) -> None:
        body = {"protocol": {"mapping_id": self.name, "remote_id_attribute": variable}}
        self.api.call("PATCH", f"{self.path}/protocols/{protocol}", body=body)


@contextmanager
def temporary_provider(api: Api, protocols: Sequence[str]) -> Iterator[Canary]:
    """Create a disabled provider with these protocols, and delete it afterwards."""
    canary = Canary(api, _PREFIX + secrets.token_hex(6))
    mapping = f"{MAPPINGS}/{canary.name}"
    # Without a domain, Keystone would create one and never delete it.
    provider = {
        "domain_id": api.access.user_domain_id,
        "enabled": False,
        "remote_ids": [canary.name],
        "description": _DESCRIPTION,
    }
    created: list[str] = []
    try:
        for path, body in (
            (mapping, {"mapping": {"rules": _CONTRADICTION}}),
            (canary.path, {"identity_provider": provider}),
        ):
            created.insert(0, path)  # a request that fails may still have taken effect
            try:
                api.call("PUT", path, body=body)
            except Forbidden:
                created.remove(path)
                raise
        for protocol in protocols:
            api.call("PUT", f"{canary.path}/protocols/{protocol}", body={"protocol": {"mapping_id": canary.name}})
        yield canary
    finally:
        delete(api, created)


def delete(api: Api, paths: Sequence[str]) -> None:
    """Try to delete every object, and raise TransportError if one remains. A provider takes its protocols with it."""
    remaining = []
    for path in paths:
        try:
            with suppress(NotFound):
                api.call("DELETE", path)
        except MoorageError as error:
            remaining.append(f"{path} ({error.why})")
    if remaining:
        fix = "Nobody can log in through them. Run --check-headers again as an administrator to delete them"
        raise TransportError("--check-headers", f"could not delete {' and '.join(remaining)}", fix)
