"""Let time pass for the filters and the revocation list alone, beside real servers whose clocks cannot move."""

import time
from types import SimpleNamespace

from moorage.delegation.tokens import revocation_list
from moorage_auth.middleware import freshness


class FilterClock:
    def __init__(self, monkeypatch):
        self._offset = 0
        shifted = SimpleNamespace(
            time=lambda: time.time() + self._offset, monotonic=lambda: time.monotonic() + self._offset
        )
        monkeypatch.setattr(freshness, "monotonic", shifted.monotonic)
        monkeypatch.setattr(revocation_list, "time", shifted)

    def advance(self, seconds):
        self._offset += seconds
