"""Let concurrent requests for many projects share one list of the disabled ones, instead of reading each project."""

from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from time import monotonic
from typing import Final

import structlog

from moorage.delegation.errors import Unavailable

from .models import Project
from .reads import SharedReads

BUSY: Final = 4
"""Projects in demand at once, from which one list costs Keystone less than a read of each."""
MAX_LENGTH: Final = 200
"""A longer list costs Keystone more than it saves."""
_PAUSE: Final = 600
"""Seconds without a list after one was refused, incomplete or too long."""
_log = structlog.get_logger(__name__)


class DisabledProjects:
    def __init__(self, fetch: Callable[[], Awaitable[list[Project]]]) -> None:
        self._fetch = fetch
        self._reads = SharedReads()
        self._in_demand: Counter[str] = Counter()
        self._paused_until = 0.0

    @contextmanager
    def demand(self, project_id: str) -> Iterator[None]:
        self._in_demand[project_id] += 1
        try:
            yield
        finally:
            self._in_demand[project_id] -= 1
            if not self._in_demand[project_id]:
                del self._in_demand[project_id]

    async def exclude(self, project_id: str) -> bool:
        """Whether a complete list, requested after this call, lacks the project. False proves nothing."""
        if len(self._in_demand) < BUSY:
            return False
        disabled = await self._reads.read(None, self._list)
        return disabled is not None and project_id not in disabled

    async def _list(self) -> frozenset[str] | None:
        if monotonic() < self._paused_until:
            return None
        try:
            projects = await self._fetch()
        except Unavailable as error:
            self._pause(str(error))
            return None
        if len(projects) > MAX_LENGTH:
            self._pause(f"more than {MAX_LENGTH} projects are disabled")
            return None
        return frozenset(project.id for project in projects)

    def _pause(self, cause: str) -> None:
        _log.info("reading_projects_singly", cause=cause, seconds=_PAUSE)
        self._paused_until = monotonic() + _PAUSE
