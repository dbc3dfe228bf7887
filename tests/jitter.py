"""A plugin for finding races: `pytest -p tests.jitter` delays event loops as a busy machine would.

On an idle machine, responses, timers and cancellations arrive in separate loop iterations and in a fixed order. Random
delays make them coincide. This costs time but no CPU, so use many workers.
"""

import random
import selectors
import time
from collections.abc import Iterator
from typing import Any

import pytest

_PAUSES = {0.0: 700, 0.001: 280, 0.02: 19, 0.3: 1}
"""The longest pause in seconds, and the number of paused iterations per thousand."""


@pytest.fixture(autouse=True)
def random_delays() -> Iterator[None]:
    """Pause before the socket poll that starts each loop iteration."""
    select, generator = selectors.DefaultSelector.select, random.Random()

    def late(selector: selectors.DefaultSelector, timeout: float | None = None) -> Any:
        [longest] = generator.choices(list(_PAUSES), list(_PAUSES.values()))
        time.sleep(generator.uniform(0, longest))
        return select(selector, timeout)

    with pytest.MonkeyPatch.context() as patch:  # the fixture would delay undoing a test's own patches
        patch.setattr(selectors.DefaultSelector, "select", late)
        yield
