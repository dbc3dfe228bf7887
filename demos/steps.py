"""Output and lifetime of the demos that run real OpenStack services."""

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.real.delegation.deployment import HEAT, Deployment

from moorage.demo.console import Console
from moorage.demo.runner import MOORAGE, exports

log = Console(verbose=True).log


def expect(condition: object, outcome: str) -> None:
    if not condition:
        raise SystemExit(f"The demo failed. Expected: {outcome}")
    log(f"  {outcome}")


@dataclass
class Commands:
    """Runs `moorage` in a demo's folder, against the machine whose data is in `data`."""

    folder: Path

    @property
    def variables(self) -> dict[str, str]:
        return {"KUBECONFIG": str(self.folder / "data/kubeconfig")}

    def moorage(self, arguments: str, *, status: int | None = 0, stderr: int = subprocess.PIPE) -> str:
        """Run a command, and return its output. None accepts any exit status."""
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("OS_")}
        result = subprocess.run(
            [*MOORAGE, *shlex.split(arguments)],
            cwd=self.folder,
            env=inherited | self.variables,
            stdout=subprocess.PIPE,
            stderr=stderr,
            text=True,
            check=False,
        )
        if status not in (None, result.returncode):
            raise SystemExit(f"The demo failed at `moorage {arguments}`:\n{result.stdout}{result.stderr or ''}")
        return result.stdout

    def show(self, arguments: str, *, status: int | None = 0) -> str:
        output = self.moorage(arguments, status=status, stderr=subprocess.STDOUT)
        print(textwrap.indent(f"$ moorage {arguments}\n{output}", "    "), end="", flush=True)
        return output

    def suggest_and_wait(self, *commands: str) -> None:
        for command in (*exports(**self.variables), *commands):
            print(f"  {command}", flush=True)

        log("Press Ctrl-C to stop the demo and delete its data")
        with contextlib.suppress(KeyboardInterrupt):
            signal.pause()


def screenshot_folder() -> Path:
    """Create and return the directory for screenshots."""
    named = os.environ.get("SHOTS")
    folder = Path(named).resolve() if named else Path(tempfile.mkdtemp(prefix="moorage-demo-screenshots-"))
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def show_audit_trail(demo: Deployment) -> None:
    log(f"The audit trail for Alice ({demo.alice.id})")
    trail = demo.run(f"moorage delegation audit --user {demo.alice.id}")
    print(textwrap.indent(trail, "    "), end="")
    uses = [line for line in trail.splitlines() if "service_grant.redeem" in line or "on_behalf_of." in line]
    expect(uses and all(demo.alice.id in line and HEAT in line for line in uses), "every use names both parties")


def keep_running(demo: Deployment, introduction: str, *commands: str) -> None:
    """With KEEP=1, suggest these commands and wait for Ctrl-C."""
    if not os.environ.get("KEEP"):
        return
    exports = "".join(f"export {name}={shlex.quote(value)}\n" for name, value in demo.variables.items())
    (demo.folder / "demorc").write_text('unset "${!OS_@}"\n' + exports)
    log(f"{introduction} Try this in another Bash terminal:")
    for command in (f"source {demo.folder / 'demorc'}", *commands):
        print(f"  {command}")
    log("Press Ctrl-C to stop the demo and delete its data")
    with contextlib.suppress(KeyboardInterrupt):
        signal.pause()


def run_demo(scenario: Callable[[Path, contextlib.ExitStack], None]) -> None:
    """Call `scenario` with a temporary folder and a stack for its servers. A failure keeps the folder."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)

    folder = Path(tempfile.mkdtemp(prefix="moorage-demo-"))
    try:
        with contextlib.suppress(KeyboardInterrupt), contextlib.ExitStack() as stack:
            scenario(folder, stack)
    except Exception, SystemExit:
        print(f"The demo's logs are in {folder}", file=sys.stderr)
        raise

    shutil.rmtree(folder)
    log("Stopped; nothing is left running")
