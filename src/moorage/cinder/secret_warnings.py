"""Warn about unusable cephx keys and passwords in the Secrets given to `moorage lint`.

Missing Secrets are not reported, because users often keep them elsewhere.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.core.meta import JsonObject, Key, key_of, text_at
from moorage.core.secret_data import SecretFault, as_stored

from . import ceph
from .service.connections.credentials import Secrets, database_password_fault, secret_names
from .service.connections.transport import UnusableTransport, read_transport
from .types.service import KIND as CINDER
from .types.service import CinderSpec

_POOLS: Final = {
    "CinderBackend": ("spec", "rbd"),
    "CinderBackupBackend": ("spec", "rbd"),
    "Cinder": ("spec", "backup", "ceph"),
}


def find_secret_warnings(
    admitted: Iterable[JsonObject], others: Iterable[JsonObject]
) -> Iterator[tuple[str, Key, str]]:
    """Yield each warning with the kind and key of the resource that references the Secret."""
    secrets = {(key_of(obj).namespace or "default", key_of(obj).name): obj for obj in others if obj["kind"] == "Secret"}
    for obj in admitted:
        if (pool := _POOLS.get(obj["kind"])) is None:
            continue
        key = key_of(obj)
        name = text_at(obj, *pool, "keySecretRef", "name")
        secret = secrets.get((key.namespace, name)) if name else None
        if secret is not None and isinstance(fault := ceph.read_key(_as_stored(secret), name), SecretFault):
            yield obj["kind"], key, f"{'.'.join(pool)}.keySecretRef: {fault}"

        if obj["kind"] == CINDER.kind:
            spec = CINDER.parse({**obj, "status": None}).resolved().spec
            given = {name: _as_stored(secrets.get((key.namespace, name), {})) for name in secret_names(spec)}
            yield from ((obj["kind"], key, why) for why in _password_faults(spec, given))


def _password_faults(spec: CinderSpec, secrets: Secrets) -> Iterator[str]:
    if why := database_password_fault(spec, secrets):
        yield why

    ref = spec.messaging.secret_ref
    try:
        read_transport(spec.messaging, secrets.get(ref.name) if ref else None)
    except UnusableTransport as fault:
        yield str(fault)
    except SecretFault:
        return  # the value may be filled in or decrypted later


def _as_stored(secret: JsonObject) -> JsonObject:
    """Move stringData to data as the API server does. The Secret has not been validated."""
    fields = {name: secret[name] for name in ("data", "stringData") if isinstance(secret.get(name), dict)}
    return as_stored({name: {key: str(value or "") for key, value in items.items()} for name, items in fields.items()})
