"""Stop the containers that an earlier node left running and that this node will not adopt."""

import asyncio
from pathlib import Path

from moorage.node.pods.container import adopt, is_supervised


async def stop_orphans(folder: Path, *, as_failed: bool = False) -> None:
    """Stop every running container of the pod in `folder`. The folder is kept; see `Run.stop` for `as_failed`."""

    async def stop(run_folder: Path) -> None:
        run = await adopt(run_folder)
        await run.stop(as_failed=as_failed)

    await asyncio.gather(*map(stop, live_runs(folder)))


def live_runs(folder: Path) -> list[Path]:
    """Return the state directories of the pod's containers that are still running."""
    return [item for item in folder.glob("containers/*/[0-9]*") if is_supervised(item)]
