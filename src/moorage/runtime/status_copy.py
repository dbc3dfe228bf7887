"""Keep a copy of a status in a Secret, so that an emptied or older status loses none of its records.

A status counts the changes of its records in `recordVersion`. Of the status and the copy, the one with the higher
count is right, so the loss of either is repaired from the other. Whoever can write the Secret can write the status, so
this suits no kind whose status protects one namespace from another.
"""

import base64
import gzip
import json
import zlib
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from moorage.core import conditions
from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, Key, key_of, status_of, text_at
from moorage.core.secret_data import secret_bytes
from moorage.kube.resources import SECRETS

from .ownership import ForeignObject

if TYPE_CHECKING:
    from .context import ReconcileContext

VERSION: Final = "recordVersion"
_SUFFIX: Final = "-served-status"
_MAX_NAME: Final = 253
_DATA_KEY: Final = "status.json.gz"
# The cache has the labels of every Secret, so these tell whether a copy is needed without loading it.
_VERSION_LABEL: Final = "moorage.internal/record-version"
_SUBJECT_LABEL: Final = "moorage.internal/status-of"


@dataclass(frozen=True, slots=True)
class StatusCopy:
    """The copies of one kind. They have no owner, so that they serve a resource that was recreated without its status.

    Args:
        records: the fields of the status that cannot be observed again.
        subject: the parts of a spec that never change. A namesake with other values does not get the copy.
        transient: the fields that would be outdated in a copy.
    """

    records: Collection[str]
    subject: Callable[[JsonObject], object]
    transient: Collection[str] = ()

    def latest(self, ctx: ReconcileContext, obj: JsonObject) -> JsonObject:
        """Return the object with the copy's status if its own is missing or older, and otherwise `obj` itself."""
        if ctx.is_command or self._copied_version(ctx, obj) <= _version(obj):
            return obj

        try:
            packed = secret_bytes(ctx.cache.get(SECRETS, _key(obj)) or {}, _DATA_KEY)
            return obj | {"status": conditions.for_new_object(json.loads(gzip.decompress(packed)))}
        except ValueError, EOFError, gzip.BadGzipFile, zlib.error:  # it was edited by hand, and is replaced
            return obj

    def counted(self, ctx: ReconcileContext, obj: JsonObject, desired: JsonObject) -> JsonObject:
        """Return the status to store, with the next version if it changes a record."""
        if ctx.is_command:  # a state file has a history of its own
            return desired

        stored = status_of(obj) if _version(obj) else {}
        if all(stored.get(name) == desired.get(name) for name in self.records):
            return desired
        return desired | {VERSION: max(_version(obj), self._copied_version(ctx, obj)) + 1}

    async def save(self, ctx: ReconcileContext, obj: JsonObject) -> None:
        """Write the copy if it is missing or older. Raises ForeignObject if another Secret has its name."""
        if ctx.is_command or _version(obj) <= self._copied_version(ctx, obj):
            return

        key = _key(obj)
        live = ctx.cache.peek(SECRETS, key)
        if live is not None and not _is_copy(live):
            raise ForeignObject(SECRETS, key, None)

        status = {name: value for name, value in status_of(obj).items() if name not in self.transient}
        packed = gzip.compress(json.dumps(status).encode(), compresslevel=1)
        labels = {
            "app.kubernetes.io/managed-by": "moorage",
            _SUBJECT_LABEL: self._subject(obj),
            _VERSION_LABEL: str(_version(obj)),
        }
        data = {_DATA_KEY: base64.b64encode(packed).decode()}

        secret = {"metadata": {**key._asdict(), "labels": labels}, "type": "Opaque", "data": data}
        ctx.cache.note(SECRETS, await ctx.client.apply(SECRETS, secret))

    async def delete(self, ctx: ReconcileContext, obj: JsonObject) -> None:
        live = None if ctx.is_command else ctx.cache.peek(SECRETS, _key(obj))
        if live is not None and _is_copy(live):
            await ctx.delete(SECRETS, live)

    def _subject(self, obj: JsonObject) -> str:
        return json_digest(self.subject(obj["spec"]))[:16]

    def _copied_version(self, ctx: ReconcileContext, obj: JsonObject) -> int:
        copy = ctx.cache.peek(SECRETS, _key(obj))
        version = text_at(copy, "metadata", "labels", _VERSION_LABEL)
        if not version.isdecimal() or text_at(copy, "metadata", "labels", _SUBJECT_LABEL) != self._subject(obj):
            return 0
        return int(version)


def has_regressed(old: JsonObject | None, new: JsonObject | None) -> bool:
    """Whether someone has emptied a status, or put back an older one."""
    if old is None or new is None:
        return False

    before, after = (status_of(obj).get("observedGeneration", conditions.NOT_OBSERVED) for obj in (old, new))
    return bool(after < before) or _version(new) < _version(old)


def _version(obj: JsonObject) -> int:
    return int(status_of(obj).get(VERSION, 0))


def _is_copy(secret: JsonObject) -> bool:
    return bool(text_at(secret, "metadata", "labels", _SUBJECT_LABEL))


def _key(obj: JsonObject) -> Key:
    key = key_of(obj)
    if len(key.name + _SUFFIX) <= _MAX_NAME:
        return key._replace(name=key.name + _SUFFIX)
    return key._replace(name=f"{key.name[:200]}{json_digest(key.name)[:16]}{_SUFFIX}")
