"""The settings and secret values with which a service reaches another system, and the record of those in use."""

import base64
import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.core.secret_data import secret_data
from moorage.openstack.profile import ServiceInstance

SETTINGS: Final = "settings.json"


@dataclass(frozen=True, slots=True)
class Connection:
    """Everything that is tested, and held back, together.

    Args:
        settings: the part of the spec that describes the connection, such as `{"database": {...}}`.
        values: the files that the test reads. Only a change of these is tested, so they include the address.
        sources: the path of the field that refers to each value from a Secret.
    """

    settings: JsonObject = field(repr=False)
    values: Mapping[str, bytes] = field(repr=False)
    sources: Mapping[str, str] = field(default_factory=dict, compare=False)

    @property
    def files(self) -> dict[str, bytes]:
        return {**self.values, SETTINGS: json.dumps(self.settings, sort_keys=True).encode()}

    @property
    def user(self) -> bytes:
        """The name of the user who logs in. A service user is named among the options of its login."""
        options: dict[str, str] = json.loads(self.values.get("options.json", b"{}"))
        return self.values.get("username") or options.get("username", "").encode()

    @property
    def credential(self) -> tuple[bytes | None, ...]:
        return self.user, self.values.get("password")

    def changed_fields(self, before: Connection) -> tuple[str, ...]:
        secrets = (path for name, path in self.sources.items() if self.values.get(name) != before.values.get(name))
        return tuple(sorted({*_changed_paths("spec", before.settings, self.settings), *secrets}))


class Unusable(NamedTuple):
    """Why the declared connection cannot even be tested, such as a missing Secret. `reason` is for a condition."""

    field: str
    reason: str
    message: str


def recorded(secret: JsonObject | None) -> Connection | None:
    """Read a Secret that holds a connection's `files`."""
    values = secret_data(secret or {})
    try:
        settings = json.loads(values.pop(SETTINGS))
    except KeyError, ValueError:
        return None
    return Connection(settings, values)


def files_secret(instance: ServiceInstance, suffix: str, files: Mapping[str, bytes]) -> JsonObject:
    data = {name: base64.b64encode(files[name]).decode() for name in sorted(files)}
    return {**instance.secret(suffix, {}), "data": data}


def _changed_paths(path: str, before: object, after: object) -> Iterator[str]:
    """Yield the paths of the fields that differ. A reference counts as one field."""
    if before == after:
        return

    old, new = ({} if value is None else value for value in (before, after))
    if path.endswith("Ref") or not isinstance(old, dict) or not isinstance(new, dict):
        yield path
        return

    for name in old.keys() | new.keys():
        yield from _changed_paths(f"{path}.{name}", old.get(name), new.get(name))
