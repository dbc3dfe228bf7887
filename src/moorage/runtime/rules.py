"""Run the ordered rules of a controller's `decide` phase."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Unknown:
    """A lookup that failed, and so says nothing about the resource.

    Args:
        after: seconds until a retry, or None for the queue's backoff.
    """

    message: str
    after: float | None = None


def first_result[State, Result](rules: Iterable[Callable[[State], Result | None]], state: State) -> Result | None:
    """Return the result of the first rule that has one. A rule returns None to defer to the next."""
    for rule in rules:
        if (result := rule(state)) is not None:
            return result
    return None
