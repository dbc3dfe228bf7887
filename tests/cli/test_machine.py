"""Shutdown of one-machine mode."""

import asyncio
from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from moorage.app.machine.run import UpOptions, _until_stopped


@pytest.mark.parametrize("failing", ["operator", "node"])
async def test_failure_during_shutdown_is_raised(failing: str) -> None:
    """Pods may still be running, so the exit code must not be 0."""

    async def fails(stop: asyncio.Event, **_: object) -> None:
        await stop.wait()
        raise OSError("the disk is gone")

    parts = {"operator": AsyncMock(), "node": AsyncMock()}
    parts[failing].run = fails
    stop = asyncio.Event()
    stop.set()
    with pytest.raises(OSError, match="the disk is gone"):
        await _until_stopped(stop, parts["operator"], parts["node"], UpOptions(Path(), 0, 0, "warning"))
