"""A plugin for whoever hunts a race: `pytest -p tests.jitter` makes the event loops of the tests as uneven as a busy machine's.

On an idle machine answers, timers and cancellations come in turns of their own, and always in one order. Here a turn is late at
random, so that they meet. It costs time and no CPU: take many workers.
"""

from __future__ import annotations

import random
import selectors
import time
from collections.abc import Iterator
from typing import Any

import pytest

_PAUSES = {0.0: 700, 0.001: 280, 0.02: 19, 0.3: 1}
"""The longest pause in seconds, and how many turns of a thousand have it."""


@pytest.fixture(autouse=True)
def uneven_turns() -> Iterator[None]:
    """Each turn of a loop begins with a look at its sockets; the pause comes before."""
    select, dice = selectors.DefaultSelector.select, random.Random()

    def late(selector: selectors.DefaultSelector, timeout: float | None = None) -> Any:
        [longest] = dice.choices(list(_PAUSES), list(_PAUSES.values()))
        time.sleep(dice.uniform(0, longest))
        return select(selector, timeout)

    with pytest.MonkeyPatch.context() as patch:  # not the fixture: what a test patches would be undone later than usual
        patch.setattr(selectors.DefaultSelector, "select", late)
        yield
