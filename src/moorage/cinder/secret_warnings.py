"""Warn about unusable cephx keys in the Secrets given to `moorage lint`.

Missing Secrets are not reported, because users often keep them elsewhere.
"""

from __future__ import annotations

import base64
from collections.abc import Iterable, Iterator
from typing import Final

from moorage.core.meta import JsonObject, Key, key_of
from moorage.core.secret_data import SecretFault
from moorage.runtime.parsing import text_at

from . import ceph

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


def _as_stored(secret: JsonObject) -> JsonObject:
    """Keep only the key, and move it from stringData to data as the API server does."""
    for field in ("stringData", "data"):
        values = secret.get(field)
        if isinstance(values, dict) and ceph.USER_KEY in values:
            text = str(values[ceph.USER_KEY] or "")
            return {"data": {ceph.USER_KEY: text if field == "data" else base64.b64encode(text.encode()).decode()}}
    return {}
