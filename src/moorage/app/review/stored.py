"""Write and read the JSON report. It is stored data: every later release must read each format."""

import json
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import date
from pathlib import Path
from typing import Final

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.keystone.review.model import Changes, Coverage, Filters, Person, Place, Review, Role, Row, Source
from moorage.openstack.audit.findings import Gap

FORMAT: Final = 1
_PERSON: Final = ("id", "name", "domain", "kind", "state", "canLogIn", "contact")
_SCOPE: Final = ("kind", "id", "name", "domain", "disabled", "domainID")
_TEXTS: Final = ("via", "credential", "inheritedFrom", "impliedBy", "expiresAt", "declared", "firstSeen")
"""The keys of the fields of a Row that follow its source."""
_COVERAGE: Final = ("cloud", "time", "login", "version", "manifests", "commit", "narrowedTo")
REPORT: Final = "review.json"
"""The report's name in a folder of decisions."""
_AGAIN: Final = "Name the output of `moorage keystone review -o json`, or the folder of its --out"


def json_lines(review: Review, extra: JsonObject | None = None) -> Iterator[str]:
    """Yield the report with one row on each line, so that a large cloud's needs little memory."""
    head = {
        "format": FORMAT,
        "url": review.url,
        "date": review.date,
        **dict(zip(_COVERAGE, review.coverage, strict=True)),
        "filters": review.filters._asdict(),
        "complete": not review.gaps,
        "notSeen": [gap._asdict() for gap in review.gaps],
        "unread": sorted(review.unread),
        **(extra or {}),
    }
    lists = {"groups": [row for row in review.groups or () if row.person.state], "rows": review.rows}
    if changes := review.changes:
        head["since"] = changes.since
        uncertain = {"unconfirmed": changes.unconfirmed, "newlySeen": changes.newly_seen}
        lists = {"gained": changes.gained, "lost": changes.lost} | uncertain | lists

    yield json.dumps(head).removesuffix("}")
    for name, rows in lists.items():
        yield f', "{name}": ['
        yield from (("," if index else " ") + json.dumps(_to_wire(row)) for index, row in enumerate(rows))
        yield "]"
    yield "}"


def _to_wire(row: Row) -> JsonObject:
    person, role, scope, source, *texts = row
    return {
        "person": dict(zip(_PERSON, person, strict=True)),
        "role": role._asdict(),
        "scope": dict(zip(_SCOPE, scope, strict=True)),
        "source": source,
        **dict(zip(_TEXTS, texts, strict=True)),
    }


def read_review(path: Path) -> Review:
    """Read an earlier report, which may be that of a folder of decisions, or raise InputError."""
    with reading_report(path) as report:
        return review_in(report)


@contextmanager
def reading_report(path: Path) -> Iterator[JsonObject]:
    """Yield a report's JSON. A field that the block misses raises InputError."""
    path = path / REPORT if path.is_dir() else path
    try:
        report = json.loads(path.read_bytes())
        if report["format"] != FORMAT:
            raise InputError(str(path), f"has format {report['format']}", "Read it with the release that wrote it")
        yield report
    except OSError as error:
        raise InputError(str(path), error.strerror or "cannot be read", _AGAIN) from None
    except LookupError, TypeError, ValueError:
        raise InputError(str(path), "is not a whole review in JSON", _AGAIN) from None


def review_in(report: JsonObject) -> Review:
    """Release 0.9 did not record what its gaps may hide, so they may hide anything."""
    gaps = [Gap(**gap) for gap in report["notSeen"]]
    return Review(
        report["url"],
        date.fromisoformat(report["date"]).isoformat(),
        _rows(report["rows"]),
        gaps,
        frozenset(map(Source, report.get("unread", Source if gaps else ()))),
        Filters(**report["filters"]),
        Changes(report.get("since", ""), unconfirmed=_rows(report.get("unconfirmed", ()))),
        _rows(report["groups"]) if "groups" in report else None,
        Coverage(*(str(report.get(key, "")) for key in _COVERAGE)),
    )


def _rows(items: Iterable[JsonObject]) -> list[Row]:
    rows = []
    for item in items:
        fields = {"contact": ""} | item["person"]
        person = Person(*(fields[key] for key in _PERSON))
        scope = Place(*(item["scope"][key] for key in _SCOPE))
        texts = (str(item[key]) for key in _TEXTS)
        rows.append(Row(person, Role(**item["role"]), scope, Source(item["source"]), *texts))
    return rows
