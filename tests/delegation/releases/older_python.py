"""A pytest plugin that lets the tests' own helpers load in a service's environment, on Python 3.9 or later."""

import datetime
import sys
from pathlib import Path
from types import ModuleType

if not hasattr(datetime, "UTC"):
    datetime.UTC = datetime.timezone.utc  # noqa: UP017

# The helpers use a few small modules of Moorage, whose top-level package needs Python 3.14.
sys.modules["moorage"] = ModuleType("moorage")
sys.modules["moorage"].__path__ = [str(Path(__file__).parents[3] / "src/moorage")]
