"""Test new and served connection values, and report both results in the exit code. This runs in the service's image.

Usage: python3 -c SOURCE DIRECTORY COMMAND...

The command runs in DIRECTORY/new, and after a failure in DIRECTORY/served. That second login also resets the count of
failures by which a server locks an account.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from pathlib import Path

UNREACHABLE = os.EX_TEMPFAIL
DIGITS = {0: 0, UNREACHABLE: 2, os.EX_NOPERM: 3, os.EX_NOUSER: 4}
"""The digit of `trial.results.Outcome` for each exit code of the command. Any other code has 1."""
ATTEMPTS = 3
TIMEOUT = 40


def run_once(command: list[str], directory: Path) -> tuple[int, str]:
    try:
        result = subprocess.run(command, cwd=directory, capture_output=True, timeout=TIMEOUT, check=False)  # noqa: S603
    except subprocess.TimeoutExpired:
        return UNREACHABLE, f"no response within {TIMEOUT} s"

    output = result.stderr
    for password in filter(None, (path.read_bytes() for path in directory.glob("*password*"))):
        output = output.replace(password, b"***")
    return result.returncode, output.decode(errors="replace").strip().rpartition("\n")[2][:1000]


def run(command: list[str], directory: Path) -> tuple[int, str]:
    """Confirm an outage, because a packet may be lost and a new pod's NetworkPolicy may lag."""
    for attempt in range(ATTEMPTS):
        time.sleep(attempt)
        code, cause = run_once(command, directory)
        if code != UNREACHABLE:
            break
    return code, cause


def main(command: list[str], directory: Path) -> int:
    new, cause = run(command, directory / "new")
    if new == 0:
        return 0

    served, _ = run(command, directory / "served")
    print(cause or f"the test exited with code {new}", file=sys.stderr)
    return 200 + 10 * DIGITS.get(new, 1) + DIGITS.get(served, 1)


if __name__ == "__main__":
    sys.exit(main(sys.argv[2:], Path(sys.argv[1])))
