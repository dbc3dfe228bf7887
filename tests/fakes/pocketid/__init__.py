"""A fake Pocket-ID with real HTTP, a working token endpoint and fault injection.

with running(Fake(version="3.6.0")) as url: ...           # in the test's process
python -m tests.fakes.pocketid --port 1411                # as a separate process
"""

from __future__ import annotations

from .fake import API_KEY, Fake
from .faults import Entry, Fault
from .server import running, serving
from .versions import COMPARED, LAST_2X, LATEST

__all__ = ["API_KEY", "COMPARED", "LAST_2X", "LATEST", "Entry", "Fake", "Fault", "running", "serving"]
