"""`python -m tests.conformance SERVER [AREA...]`: run scenarios and print one line per step, to help write them.

SERVER is `real` (also records the responses) or `ours` (also compares them with the recording).
"""

import json
import sys
import tempfile
from pathlib import Path
from typing import Any

from tests.conformance.compare import compare, record, recorded
from tests.conformance.play import transcript
from tests.conformance.scenario import areas
from tests.conformance.servers import ours, real

WIDTH = 120
COMMON_FIELDS = {"managedFields", "creationTimestamp", "uid", "apiVersion", "kind", "name", "namespace"}


def line(facets: dict[str, Any]) -> str:
    """Format a response as one line."""
    status, words = facets.get("status", facets.get("exit", "")), facets.get("warnings", "")
    for name in ("message", "events", "output", "errors", "object"):
        if facets.get(name) and (name != "object" or not str(status).startswith("2")):
            text = facets[name] if isinstance(facets[name], str) else json.dumps(_short(facets[name]), sort_keys=True)
            return f"{status} {facets.get('reason', '')} {words} {text[:WIDTH]}"
    return f"{status} {words}"


def _short(value: object) -> object:
    """An object without the parts that every object has."""
    if isinstance(value, list):
        return [_short(item) for item in value]
    if isinstance(value, dict):
        return {key: _short(item) for key, item in value.items() if key not in COMMON_FIELDS}
    return value


def main(server: str, names: list[str]) -> None:
    """Run the named areas, or all of them."""
    with tempfile.TemporaryDirectory() as folder, (real if server == "real" else ours)(Path(folder)) as target:
        for area in areas():
            if names and area.name not in names:
                continue
            transcripts = {}
            for case in area.cases:
                print(f"== {case.id}")
                transcripts[case.name] = transcript(case, target)
                if server == "real":
                    for entry in transcripts[case.name]:
                        print(f"   {entry.step[:70]}: {line(dict(entry.facets))}")
                for d in compare(case, recorded(case) or [], transcripts[case.name]) if server == "ours" else []:
                    print(f"   {d.step} | {d.facet}\n      real {d.real[:300]}\n      ours {d.ours[:300]}")
            if server == "real":
                record(area.name, transcripts)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
