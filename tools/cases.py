"""List the field reports, threats and requirements in `tests/cases/ids.txt` that no test covers.

A test names an ID with `@pytest.mark.case("B09")`, and a case folder with `case: B09` in its given.yaml. `--check` fails
on an unknown ID, and on one without a test. Add no more IDs: name a new test after the behavior that it checks.
"""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
CASE_MARKER = re.compile(r"mark\.case\(([^)]*)\)")
ID = re.compile(r"[A-Z]+[0-9]+(?:\.[0-9]+)*")


def known_ids() -> dict[str, str]:
    """Map each ID to its description."""
    lines = (ROOT / "tests/cases/ids.txt").read_text(encoding="utf-8").splitlines()
    pairs = (line.split(None, 1) for line in lines if line.strip() and not line.startswith("#"))
    return dict(pairs)


def files_by_id() -> dict[str, set[str]]:
    """Map each ID to the files that name it."""
    found: dict[str, set[str]] = {}
    for path in (ROOT / "tests").rglob("*.py"):
        for call in CASE_MARKER.findall(path.read_text(encoding="utf-8")):
            for name in ID.findall(call):
                found.setdefault(name, set()).add(str(path.relative_to(ROOT)))
    for path in (ROOT / "tests/cases").rglob("given.yaml"):
        for line in re.findall(r"(?m)^#?\s*case: (.*)$", path.read_text(encoding="utf-8")):
            for name in ID.findall(line):
                found.setdefault(name, set()).add(str(path.relative_to(ROOT)))
    return found


def main() -> int:
    """Print the gaps, and return the exit code."""
    ids = known_ids()
    tests = files_by_id()

    unknown = sorted(set(tests) - set(ids))
    for name in unknown:
        print(f"unknown id {name} in {', '.join(sorted(tests[name]))}")

    missing = [name for name in ids if name not in tests]
    for name in missing:
        print(f"{name}  {ids[name]}")

    if "--check" in sys.argv:
        return 1 if unknown or missing else 0
    print(f"{len(ids) - len(missing)} of {len(ids)} ids have a test")
    return 0


if __name__ == "__main__":
    sys.exit(main())
