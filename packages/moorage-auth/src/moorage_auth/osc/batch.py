"""The rule for a command that acts on many objects: continue after a failure, and know exactly what remains."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from time import monotonic
from typing import Any, TypeVar

T = TypeVar("T")

GIVE_UP_SECONDS = 300
"""A batch stops once it has had only failures for this long. Otherwise each object would wait for a dead server."""
_NOT_DONE = "the command stopped before it was done"


class Batch:
    """Records the outcome for each object.

        for grant_id in batch.each(grant_ids):
            with batch.attempt():
                delete(grant_id)

    Args:
        expected: the errors that concern one object. Any other ends the command.
        describe: words such an error.
        track: wraps the objects to show progress.
    """

    def __init__(
        self,
        expected: tuple[type[Exception], ...],
        describe: Callable[[Exception], str] = str,
        track: Callable[[Sequence[Any]], Iterable[Any]] = iter,
    ) -> None:
        self._expected = expected
        self._describe = describe
        self._track = track

        self._reasons: dict[str, str] = {}
        """Why each object remains. The reason is empty for one that is done."""
        self._current = ""
        self._failing_since: float | None = None
        self._has_given_up = False
        self.first_error: Exception | None = None

    @property
    def total(self) -> int:
        return len(self._reasons)

    @property
    def remaining(self) -> dict[str, str]:
        """The reasons by label."""
        return {label: reason for label, reason in self._reasons.items() if reason}

    def each(self, items: Sequence[T], label: Callable[[T], str] = str) -> Iterator[T]:
        """Yield the objects. Each remains until an `attempt` for it succeeds."""
        self.expect(map(label, items))

        for item in self._track(items):
            if self._has_given_up:
                return
            self._current = label(item)
            yield item

    def expect(self, labels: Iterable[str]) -> None:
        """Count objects as remaining before their turn, so that an interrupted command names them too."""
        self._reasons.update(dict.fromkeys(labels, _NOT_DONE))

    def skip(self, reason: str) -> None:
        """Leave the current object as it is."""
        self._reasons[self._current] = reason

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """Record the outcome for the current object, and suppress an expected error."""
        try:
            yield
        except self._expected as error:
            self._record_failure(error)
        else:
            self._reasons[self._current] = ""
            self._failing_since = None

    def _record_failure(self, error: Exception) -> None:
        self._reasons[self._current] = self._describe(error) or type(error).__name__
        self.first_error = self.first_error or error
        if self._failing_since is None:
            self._failing_since = monotonic()

        # Each further object would repeat a rejected login, which can lock the account.
        is_logged_out = getattr(error, "http_status", None) == 401
        self._has_given_up = is_logged_out or monotonic() - self._failing_since >= GIVE_UP_SECONDS

    def lines(self) -> list[str]:
        """Describe each remaining object."""
        return [f"{label}: {reason.removeprefix(f'{label}: ')}" for label, reason in self.remaining.items()]
