"""The progress lines of `moorage wait`."""

import asyncio

from moorage.cli.wait_loop import Progress
from moorage.core.conditions import false
from moorage.core.pending_edits import with_pending_notice


def test_pending_edit_is_mentioned_once_in_a_long_wait_and_kept_for_the_timeout(capsys):
    progress = Progress("")

    async def wait():
        for step, seconds in (("testing", 0), ("migrating", 60), ("starting", 0)):
            progress.started -= seconds
            [ready] = with_pending_notice([false("Ready", "NotAllReady", step)], (), edited=True)
            progress.report_waiting(ready.message)
        progress.stop()

    asyncio.run(wait())

    assert ["removal of access" in line for line in capsys.readouterr().out.splitlines()] == [False, True, False]
    assert "removal of access" in progress.message
