"""Run `moorage ARGS` quickly by forking a process that has already imported moorage.

Do not use this to test startup itself (tests/cli/test_startup.py) or for long-running commands (`up`, `run`).
"""

import atexit
import json
import os
import subprocess
import sys
import traceback
from collections.abc import Mapping, Sequence
from functools import cache
from importlib import import_module
from pathlib import Path
from pkgutil import walk_packages
from tempfile import TemporaryDirectory
from typing import Any, NoReturn


def run_moorage(
    arguments: Sequence[object], folder: Path, *, given: str = "", env: Mapping[str, str] | None = None
) -> subprocess.CompletedProcess[str]:
    """Run `moorage` with these arguments; `given` is its standard input."""
    command = ["moorage", *map(str, arguments)]
    with TemporaryDirectory(prefix="moorage-command-") as name:
        files = [Path(name) / kind for kind in ("in", "out", "err")]
        files[0].write_text(given)
        request = {"argv": command, "folder": str(folder), "env": dict(env or os.environ), "files": [*map(str, files)]}
        code = _send(json.dumps(request))
        return subprocess.CompletedProcess(command, code, files[1].read_text(), files[2].read_text())


def _send(line: str) -> int:
    child = _fork_server()
    assert child.stdin
    assert child.stdout
    child.stdin.write(line + "\n")
    child.stdin.flush()
    return int(child.stdout.readline())


@cache
def _fork_server() -> subprocess.Popen[str]:
    """Start the preloaded process. It exits when this one does."""
    started = subprocess.Popen(
        [sys.executable, "-P", __file__], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    )
    atexit.register(_stop, started)
    return started


def _stop(child: subprocess.Popen[str]) -> None:
    child.communicate()


def _preload() -> None:
    """Do once what each command would do first: import the modules, and compile each kind's schema and model."""
    import moorage
    from moorage.app import systems

    for found in walk_packages(moorage.__path__, "moorage."):
        if not found.name.endswith(".__main__") and ".scripts." not in found.name:  # scripts run in other images
            import_module(found.name)

    for kind in systems.KINDS:
        kind.model.model_rebuild()
        _compile_rules(kind.structural.root, resource=True)


def _compile_rules(node: Any, *, resource: bool = False) -> None:
    from moorage.schema.cel.program import compiled_rules

    if node.rules:
        compiled_rules(node, resource=resource)
    for child in node.children():
        _compile_rules(child)


def _serve() -> None:
    from moorage.cli import main
    from moorage.cli.loading import long_imports

    with long_imports():  # a collection in a forked command would also copy every page
        _preload()

    for line in sys.stdin:
        pid = os.fork()
        if not pid:
            _run_in_child(json.loads(line), main)
        _, status = os.waitpid(pid, 0)
        print(os.waitstatus_to_exitcode(status), flush=True)


def _run_in_child(request: Any, main: Any) -> NoReturn:
    """Run the command in this forked process, then exit."""
    os.chdir(request["folder"])
    for number, (path, flags) in enumerate(zip(request["files"], (os.O_RDONLY, os.O_WRONLY, os.O_WRONLY), strict=True)):
        os.dup2(os.open(path, flags | os.O_CREAT, 0o600), number)
    sys.stdin, sys.stdout = open(0, closefd=False), open(1, "w", closefd=False)  # noqa: SIM115  they stay open
    sys.stderr = open(2, "w", closefd=False, buffering=1, errors="backslashreplace")  # noqa: SIM115
    os.environ.clear()
    os.environ.update(request["env"])
    sys.argv = request["argv"]
    code: Any = 1
    try:
        main()
        code = 0
    except SystemExit as ended:
        code = ended.code or 0
    except BaseException:  # noqa: BLE001  the interpreter also prints any uncaught exception
        traceback.print_exc()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(code)


if __name__ == "__main__":
    _serve()
