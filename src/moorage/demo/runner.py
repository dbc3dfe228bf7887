"""Run a demo in a temporary directory, and clean up after success, failure or a signal."""

import asyncio
import contextlib
import os
import shlex
import shutil
import signal
import sys
import sysconfig
import tempfile
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

from moorage.demo.console import Console
from moorage.process.supervision import spawn

Story = Callable[[Console, Path, bool], Coroutine[Any, Any, None]]
"""A demo. It takes the console, a directory for its data, and whether to keep running at the end."""

MOORAGE = (sys.executable, "-m", "moorage.cli")


def run_demo(story: Story, *, keep: bool, verbose: bool) -> None:
    """Run a demo in a temporary folder, and show its progress.

    Raises KeyboardInterrupt if a signal stops the demo before its last step.
    """
    console = Console(verbose=verbose)

    async def with_progress() -> None:
        progress = spawn(console.show_progress(), "progress")
        try:
            await story(console, Path(folder), keep)
            console.finished = True
        finally:
            progress.cancel()

    with tempfile.TemporaryDirectory(prefix="moorage-demo-", ignore_cleanup_errors=True) as folder:
        run_until_signal(with_progress)
    if not console.finished:
        raise KeyboardInterrupt
    outcome = "Stopped" if keep else f"Done in {console.elapsed:.0f} s"
    console.print(f"{outcome}. Nothing is left running{'' if keep else '; use --keep to explore'}.")


def run_until_signal(main: Callable[[], Coroutine[Any, Any, None]]) -> None:
    """Run a coroutine, and cancel it once on a signal. This works even if a shell started us with SIGINT ignored."""

    async def cancellable() -> None:
        task = asyncio.current_task()
        assert task is not None
        hangup = () if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN else (signal.SIGHUP,)  # respect nohup
        for number in (signal.SIGINT, signal.SIGTERM, *hangup):
            asyncio.get_running_loop().add_signal_handler(number, lambda: task.cancelling() or task.cancel())
        await main()

    with contextlib.suppress(asyncio.CancelledError):
        asyncio.run(cancellable())


def exports(**variables: str | Path) -> list[str]:
    """Shell lines that set these variables, and put this `moorage` on the PATH of another terminal."""
    lines = [f"export {name}={shlex.quote(str(value))}" for name, value in variables.items()]
    scripts = sysconfig.get_path("scripts")
    if shutil.which("moorage", path=scripts):
        lines.insert(0, f'export PATH={shlex.quote(scripts)}{os.pathsep}"$PATH"')
    return lines
