"""Send a review's requests, and record which sources of access each failure may hide."""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Final

from moorage.console.progress import tracked
from moorage.core.meta import JsonObject
from moorage.keystone.access.api import Api
from moorage.keystone.access.reader import Reader, recording
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import GatewayTimeout, NotFound, ServerFailed, Unreachable
from moorage.openstack.identity.requests import member, quoted

from .model import Source

_CONCURRENT: Final = 8


class Reading(Reader):
    def __init__(self, api: Api) -> None:
        super().__init__(api)
        self.unread: set[Source] = set()
        self._directory_fails = False

    @contextmanager
    def of(self, *sources: Source) -> Iterator[None]:
        """Count these sources as unread if the block records a gap."""
        known = len(self.gaps)
        yield
        if len(self.gaps) > known:
            self.unread.update(sources)

    def find(self, kind: str, id: str) -> JsonObject:
        """Return a group or a role, which is empty if Keystone says that it does not exist."""
        try:
            return member(self.api.get(f"/{kind}s/{quoted(id)}"), kind, "id")
        except NotFound:
            return {}

    def each[Value](
        self, what: str, ids: Sequence[str], read: Callable[[str], Value], *, is_proven: bool = False
    ) -> dict[str, Value]:
        """Return the results by ID, and record a gap for each failure.

        A request for a directory's user or group makes Keystone bind, so those run one at a time, and end at the first
        failure. `is_proven` says that the directories have already answered for these IDs.
        """
        found: dict[str, Value] = {}
        skipped: list[str] = []

        def attempt(id: str) -> None:
            if self._directory_fails and is_mapped_id(id):
                skipped.append(id)
                return

            with recording(self.gaps, f"{what} {id}"):
                try:
                    found[id] = read(id)
                except ServerFailed, Unreachable, GatewayTimeout:
                    self._directory_fails |= is_mapped_id(id)
                    raise

        serial = set() if is_proven else set(filter(is_mapped_id, ids))
        for id in tracked(f"reading each {what}", sorted(serial)):
            attempt(id)
        with ThreadPoolExecutor(_CONCURRENT) as pool:
            list(pool.map(attempt, (id for id in ids if id not in serial)))

        if skipped:
            why = "they were not sent, because a directory fails. Run `moorage keystone audit` to find which one"
            self.gaps.append(Gap("failed", f"{len(skipped)} further requests for a {what}", why))
        return found
