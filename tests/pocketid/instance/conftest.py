"""The `env` fixture: a harness on an embedded API server."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from .harness import Harness, embedded, harness


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with embedded(tmp_path) as client, harness(client, tmp_path) as opened:
        yield opened
