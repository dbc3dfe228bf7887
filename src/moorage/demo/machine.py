"""Build a demo's images, and run `moorage up` as a child process."""

import asyncio
import contextlib
from collections import deque
from collections.abc import AsyncIterator, Coroutine, Sequence
from pathlib import Path

from moorage.app.machine.prerequisites import unbuilt
from moorage.app.machine.run import IMAGES
from moorage.core.errors import ExternalError
from moorage.demo.console import Console
from moorage.demo.runner import MOORAGE
from moorage.node.images.store import ImageStore, default_cache
from moorage.process.supervision import spawn

_STAGES = {
    "base": "installing Debian packages",
    "download": "downloading Python packages meanwhile",
    "python": "installing Python packages",
    "compile": "compiling",
    "check": "checking",
    "ready": "ready",
    "another process is building it": "waiting for another process that builds it",
}


async def build_images(console: Console, names: Sequence[str]) -> None:
    """Build the images that are not cached, as a step of its own."""
    missing = unbuilt(names)
    if not missing:
        return
    console.step(f"Build {'the image' if len(missing) == 1 else f'{len(missing)} images'} (first run only)")

    running: dict[str, str] = {}

    def progress(line: str) -> None:
        image, _, stage = line.partition(": ")
        if stage in _STAGES:
            console.result(f"{image}: {_STAGES[stage]}")
        else:
            console.log(f"  {line}")

        running[image] = _STAGES.get(stage, stage)
        console.waiting_for = "; ".join(f"{name}: {step}" for name, step in running.items() if step != "ready")

    store = ImageStore(IMAGES, default_cache(), progress)
    await run_together(*(store.prepare(recipe.reference) for recipe in missing))


async def run_together(*builds: Coroutine[object, object, object]) -> None:
    """Raise the first failure, which cancels the other builds."""
    try:
        async with asyncio.TaskGroup() as group:
            for build in builds:
                group.create_task(build)
    except ExceptionGroup as failures:
        raise failures.exceptions[0] from None


@contextlib.asynccontextmanager
async def machine(console: Console, data: Path) -> AsyncIterator[Path]:
    """Run `moorage up` and yield the path of its kubeconfig. The block fails if the process exits."""
    process = await asyncio.create_subprocess_exec(
        *MOORAGE,
        "up",
        "--data",
        data,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
        limit=2**24,
        start_new_session=True,  # a closed terminal would kill it and leave its pods running
    )
    demo, ready, stopping = asyncio.current_task(), asyncio.Event(), False
    last: deque[str] = deque(maxlen=5)

    async def forward() -> None:
        assert process.stdout is not None
        assert demo is not None
        async for raw in process.stdout:
            last.append(raw.decode(errors="replace").rstrip())
            console.log(f"  moorage up: {last[-1]}")
            if last[-1].startswith("kubeconfig: "):
                ready.set()
        if not stopping and not demo.cancelling():
            demo.cancel()

    output = spawn(forward(), "machine-output")
    try:
        await ready.wait()
        yield data / "kubeconfig"
    except asyncio.CancelledError:
        if output.done() and await process.wait():
            raise ExternalError(f"moorage up exited with status {process.returncode}", "\n".join(last)) from None
        raise
    finally:
        stopping = True
        console.waiting_for = "stopping the pods"
        with contextlib.suppress(ProcessLookupError):
            process.terminate()
        await process.wait()
        output.cancel()
