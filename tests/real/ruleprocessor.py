"""Run Keystone 30's rule processor and LDAP driver from the local image, to evaluate mappings and domain files.

One long-lived process speaks JSON lines and exits when its stdin closes. It needs no server or database.
"""

import json
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.real.keystone import image

INSIDE = Path(__file__).with_name("ruleprocessor_inside.py")


class RuleProcessor:
    """A client of the process."""

    def __init__(self, child: subprocess.Popen[str]) -> None:
        self._child = child

    def process(self, cases: Sequence[tuple[Any, ...]]) -> list[Any]:
        """Results of RuleProcessor, or `{"raised": class, "text": text}`, for each (rules, claims[, version])."""
        return self._call({"process": cases})

    def refusals(self, rules: Sequence[Any]) -> list[str | None]:
        """Why the mapping schema refuses each list of rules; None where it accepts it."""
        return self._call({"schema": rules})

    def load_faults(self, files: Sequence[str]) -> list[str | None]:
        """Why Keystone cannot load each file of an LDAP domain; None where it can."""
        return self._call({"domains": files})

    def _call(self, request: Any) -> list[Any]:
        assert self._child.stdin
        assert self._child.stdout
        self._child.stdin.write(json.dumps(request) + "\n")
        self._child.stdin.flush()
        line = self._child.stdout.readline()
        assert line, "Keystone's rule processor ended"
        response: list[Any] = json.loads(line)
        return response


@contextmanager
def rule_processor() -> Iterator[RuleProcessor]:
    """Run the process for the duration of the block."""
    root = image()
    command = [
        *("bwrap", "--ro-bind", str(root.root), "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp"),
        *("--ro-bind", str(INSIDE), "/tmp/inside.py", "--unshare-user", "--unshare-pid", "--unshare-net"),
        *("--die-with-parent", "--clearenv", "--setenv", "PATH", "/usr/local/bin:/usr/bin:/bin"),
        *("python3", "-W", "ignore", "/tmp/inside.py"),
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as child:
        yield RuleProcessor(child)
        assert child.stdin
        child.stdin.close()
        child.wait(timeout=30)
