"""Store grants. A record, its indexes and its quota counters always change in one transaction.

grant/{id}                          the record
grant-by/{attribute}/{value}/{id}   indexes for lists and lifecycle hooks
grant-expires/{time}/{id}           enabled grants by expiry
grant-disabled/{time}/{id}          disabled grants by age
grant-grace/{id}                    enabled grants in their grace period
grant-count/...                     quota counters
grant-deleted/{id}                  kept while tokens of a deleted grant may still be valid
grant-cleanup/{client id}           deleted clients whose grants are not all marked yet
workload/{project id}/{name}        the grants that a login of this workload considers
workload-fence/{project id}         written before a workload is deleted, so that no earlier creation arrives later

For a grant to a workload, the record and index keys start with `workload-`. For any grant that is limited to services,
they start with `limited-`.
"""

import asyncio
import time
import uuid
from collections.abc import AsyncIterator, Sequence
from datetime import datetime
from functools import lru_cache
from typing import Final, Literal
from urllib.parse import quote
from weakref import WeakValueDictionary

from moorage.delegation.access_changes import record_change
from moorage.delegation.config import MAX_CLOCK_SKEW, MAX_TOKEN_LIFETIME
from moorage.delegation.models import Record
from moorage.delegation.store.base import Store, Transaction, iterate
from moorage.delegation.workloads.models import WorkloadId

from .models import Federation, Grant

ALL_GRANTS: Final = "grant/"
IN_GRACE: Final = "grant-grace/"
_CLEANUP: Final = "grant-cleanup/"
_WORKLOAD_ID_PREFIX: Final = "wl-"
_WORKLOAD_SPACE: Final = "workload-"
_LIMITED_ID_PREFIX: Final = "ltd-"
_LIMITED_SPACE: Final = "limited-"
_WORKLOAD_FENCE: Final = "workload-fence/"
_FENCE_SECONDS: Final = 86400
"""Far longer than TCP keeps trying to deliver a write."""
_SPACES: Final = ("", _WORKLOAD_SPACE, _LIMITED_SPACE)
_MAX_CACHED_MARKERS: Final = 200_000
_READ_BATCH: Final = 500
_LAST_SECOND: Final = 10**11 - 1


class _WorkloadGrants(Record):
    enabled: tuple[str, ...] = ()
    """IDs in the order of their creation."""
    last_disabled: str | None = None
    """Lets a login report why it is refused."""


def new_grant_id(*, for_workload: bool, limited: bool = False) -> str:
    grantee_prefix = _WORKLOAD_ID_PREFIX if for_workload else ""
    limit_prefix = _LIMITED_ID_PREFIX if limited else ""
    return grantee_prefix + limit_prefix + uuid.uuid4().hex


def age_marker(grant: Grant) -> str:
    """A grant's position in a list that is sorted newest first. It stays valid after the grant is deleted."""
    return f"{_LAST_SECOND - int(grant.created_at.timestamp()):011}.{grant.id}"


def _space(grant_id: str) -> str:
    if grant_id.removeprefix(_WORKLOAD_ID_PREFIX).startswith(_LIMITED_ID_PREFIX):
        return _LIMITED_SPACE
    return _WORKLOAD_SPACE if grant_id.startswith(_WORKLOAD_ID_PREFIX) else ""


def record_key(grant_id: str) -> str:
    return _space(grant_id) + ALL_GRANTS + grant_id


def index(attribute: str, value: str) -> str:
    """The key prefix of the grants with this value. `domain_id` covers the grantor's and the project's domain."""
    return f"grant-by/{attribute}/{quote(value, safe='')}/"


def _workload_key(workload: WorkloadId) -> str:
    return f"workload/{workload}"


def project_counter(grant: Grant) -> str:
    return f"grant-count/project/{grant.target.project_id}"


def enabled_counter(grant: Grant) -> str:
    if grant.workload:
        return f"grant-count/workload/{grant.workload}"
    if grant.grantee_client_id:
        return f"grant-count/client/{grant.grantee_client_id}/{grant.target.project_id}"
    return f"grant-count/grantor/{grant.grantor_user_id}"


@lru_cache(maxsize=256)  # a redemption reads its grant twice
def _parse(value: bytes) -> Grant:
    return Grant.model_validate_json(value)


def _may_have_tokens(grant: Grant) -> bool:
    """A token never outlives its grant, and the change that disabled a grant has covered its tokens."""
    return grant.enabled and (grant.expires_at is None or grant.expires_at.timestamp() > time.time())


def _counters(grant: Grant | None) -> set[str]:
    if grant is None:
        return set()
    return {project_counter(grant), enabled_counter(grant)} if grant.enabled else {project_counter(grant)}


def _index_keys(grant: Grant | None) -> set[str]:
    if grant is None:
        return set()
    values = grant.attributes()
    indexed = ("grantor_user_id", "grantee_client_id", "grantee_user_id", "project_id", "domain_id")
    prefixes = {index(name, values[name]) for name in indexed if values[name]}
    prefixes.add(index("domain_id", grant.project_domain_id))
    if grant.workload:
        prefixes.add(index("workload_project_id", grant.target.project_id))
    if grant.enabled and grant.loss and grant.loss.disables:
        prefixes.add(IN_GRACE)
    if grant.disabled_at:
        prefixes.add(f"grant-disabled/{int(grant.disabled_at.timestamp()):012}/")
    elif grant.expires_at:
        prefixes.add(f"grant-expires/{int(grant.expires_at.timestamp()):012}/")
    return {_space(grant.id) + prefix + grant.id for prefix in prefixes}


class GrantRepository:
    def __init__(self, store: Store) -> None:
        self._store = store
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._age_markers: dict[str, str] = {}

    def project_lock(self, grant: Grant) -> asyncio.Lock:
        """Queue this node's writes to one project, which would otherwise keep conflicting on its counters."""
        return self._locks.setdefault(grant.target.project_id, asyncio.Lock())

    async def get(self, grant_id: str, transaction: Transaction | None = None) -> Grant | None:
        """Read a grant. With a transaction, a concurrent change makes that transaction fail."""
        (entry,) = await self._store.get(record_key(grant_id))
        if transaction is not None:
            transaction.expect(record_key(grant_id), entry)
        return _parse(entry.value) if entry else None

    async def get_many(self, ids: Sequence[str]) -> list[Grant]:
        entries = await self._store.get(*(record_key(id) for id in ids))
        return [Grant.model_validate_json(entry.value) for entry in entries if entry]

    async def was_deleted(self, grant_id: str) -> bool:
        return any(await self._store.get(f"grant-deleted/{grant_id}"))

    async def ids(self, prefixes: Sequence[str], *, after: str, limit: int, reverse: bool) -> list[str]:
        """Return one page of the union of several indexes."""
        found: set[str] = set()
        for prefix in (space + prefix for space in _SPACES for prefix in prefixes):
            entries = await self._store.scan(prefix, after=after, limit=limit, reverse=reverse)
            found.update(entry.key.removeprefix(prefix) for entry in entries)
        return sorted(found, reverse=reverse)[:limit]

    async def ids_by_age(self, prefixes: Sequence[str]) -> dict[str, str]:
        """Return all IDs in several indexes, by their `age_marker`.

        No index has that order. A marker never changes, so a node caches it and reads each grant only once.
        """
        ids: set[str] = set()
        for prefix in (space + prefix for space in _SPACES for prefix in prefixes):
            ids.update([entry.key.removeprefix(prefix) async for entry in iterate(self._store, prefix)])

        if len(self._age_markers) > _MAX_CACHED_MARKERS:
            self._age_markers = {}
        markers = self._age_markers

        unread = [id for id in ids if id not in markers]
        for start in range(0, len(unread), _READ_BATCH):
            markers |= {
                grant.id: age_marker(grant) for grant in await self.get_many(unread[start : start + _READ_BATCH])
            }
            await asyncio.sleep(0)  # SQLite reads do not yield to the event loop

        return {markers[id]: id for id in ids if id in markers}

    async def each(self, prefix: str) -> AsyncIterator[Grant]:
        for space in _SPACES:
            async for entry in iterate(self._store, space + prefix):
                if grant := await self.get(entry.key.removeprefix(space + prefix)):
                    yield grant

    async def to_workloads(self) -> AsyncIterator[Grant]:
        for space in _SPACES:
            async for entry in iterate(self._store, space + ALL_GRANTS + _WORKLOAD_ID_PREFIX):
                yield Grant.model_validate_json(entry.value)

    async def of_workload(self, workload: WorkloadId) -> list[Grant]:
        """Return a workload's enabled grants, oldest first, and then the one that was disabled last."""
        listed = await self._workload_grants(workload)
        grants = [await self.get(id) for id in (*listed.enabled, listed.last_disabled) if id]
        return [grant for grant in grants if grant]

    async def ever_to_workload(self, workload: WorkloadId) -> list[Grant]:
        """Unlike `of_workload`, this finds every disabled grant too. It reads all workload grants of the project."""
        prefix = index("workload_project_id", workload.project_id)
        keys = [entry.key for space in _SPACES async for entry in iterate(self._store, space + prefix)]

        grants = await self.get_many([key.rpartition("/")[2] for key in keys])
        return [grant for grant in grants if grant.workload == workload]

    async def due(self, timeline: Literal["expires", "disabled"], until: datetime) -> AsyncIterator[Grant]:
        for space in _SPACES:
            async for entry in iterate(self._store, f"{space}grant-{timeline}/"):
                _, moment, grant_id = entry.key.split("/")
                if int(moment) > until.timestamp():
                    break
                if grant := await self.get(grant_id):
                    yield grant

    async def replace(self, transaction: Transaction, old: Grant | None, new: Grant | None) -> dict[str, int]:
        """Add a creation, update or deletion to a transaction. Return the new values of the changed counters."""
        if new is not None:
            transaction.put(record_key(new.id), new.to_bytes())
        elif old is not None:
            transaction.delete(record_key(old.id))
            transaction.put(f"grant-deleted/{old.id}", keep_until=time.time() + MAX_TOKEN_LIFETIME + MAX_CLOCK_SKEW)
        if old is not None and _may_have_tokens(old):
            record_change(transaction, f"grant/{old.id}")
        old_keys = _index_keys(old)
        new_keys = _index_keys(new)
        for key in old_keys - new_keys:
            transaction.delete(key)
        for key in new_keys - old_keys:
            transaction.put(key)
        if (grant := new or old) and grant.workload:
            await self._update_workload(transaction, grant.workload, grant.id, new)
            if old is None:
                fence = _WORKLOAD_FENCE + grant.target.project_id
                transaction.expect(fence, *await self._store.get(fence))

        changed = sorted(_counters(old) ^ _counters(new))
        counts = {}
        for key, entry in zip(changed, await self._store.get(*changed), strict=True):
            counts[key] = (int(entry.value) if entry else 0) + (1 if key in _counters(new) else -1)
            transaction.expect(key, entry)
            if counts[key]:
                transaction.put(key, b"%d" % counts[key])
            else:
                transaction.delete(key)
        return counts

    async def _workload_grants(self, workload: WorkloadId, transaction: Transaction | None = None) -> _WorkloadGrants:
        (entry,) = await self._store.get(_workload_key(workload))
        if transaction is not None:
            transaction.expect(_workload_key(workload), entry)
        return _WorkloadGrants.model_validate_json(entry.value) if entry else _WorkloadGrants()

    async def _update_workload(
        self, transaction: Transaction, workload: WorkloadId, grant_id: str, new: Grant | None
    ) -> None:
        listed = await self._workload_grants(workload, transaction)
        enabled = list(listed.enabled)
        last_disabled = listed.last_disabled

        if new is not None and new.enabled:
            if grant_id not in enabled:
                enabled.append(grant_id)
        elif grant_id in enabled:
            enabled.remove(grant_id)
            last_disabled = last_disabled if new is None else grant_id
        elif new is None and last_disabled == grant_id:
            last_disabled = None

        if enabled or last_disabled:
            updated = _WorkloadGrants(enabled=tuple(enabled), last_disabled=last_disabled)
            transaction.put(_workload_key(workload), updated.to_bytes())
        else:
            transaction.delete(_workload_key(workload))

    async def fence_workloads(self, project_id: str) -> None:
        """Make every earlier creation of a workload's grant fail if it has not reached the store yet."""
        transaction = Transaction()
        transaction.put(_WORKLOAD_FENCE + project_id, keep_until=time.time() + _FENCE_SECONDS)
        await self._store.commit(transaction)

    async def record_redemption(self, grant_id: str, now: datetime) -> None:
        await self._annotate(grant_id, last_redeemed_at=now)

    async def record_names(self, grant: Grant, grantor_name: str, project_name: str) -> None:
        if (grant.grantor_name, grant.project_name) != (grantor_name, project_name):
            await self._annotate(grant.id, grantor_name=grantor_name, project_name=project_name)

    async def record_federation(self, grant: Grant, federation: Federation | None) -> None:
        if grant.federation != federation:
            await self._annotate(grant.id, federation=federation)

    async def _annotate(self, grant_id: str, **fields: object) -> None:
        """Update fields that a later check or use writes again, unless another write gets there first."""
        transaction = Transaction()
        if grant := await self.get(grant_id, transaction):
            transaction.put(record_key(grant_id), grant.model_copy(update=fields).to_bytes())
            await self._store.commit(transaction)

    async def prune_grace_index(self, grant_id: str) -> None:
        """Delete the entry that a node of an older release leaves behind when it changes or deletes the grant."""
        key = _space(grant_id) + IN_GRACE + grant_id
        transaction = Transaction(writes={key: None})
        if key not in _index_keys(await self.get(grant_id, transaction)):
            await self._store.commit(transaction)

    def schedule_client_cleanup(self, transaction: Transaction, client_id: str) -> None:
        transaction.put(_CLEANUP + client_id)

    async def pending_client_cleanups(self) -> list[str]:
        return [entry.key.removeprefix(_CLEANUP) async for entry in iterate(self._store, _CLEANUP)]

    async def finish_client_cleanup(self, client_id: str) -> None:
        await self._store.commit(Transaction(writes={_CLEANUP + client_id: None}))
