"""Write and read the JSON report. It is stored data: every later release must read each format."""

import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.keystone.review.model import Changes, Filters, Person, Place, Review, Role, Row, Source
from moorage.openstack.audit.findings import Gap

FORMAT: Final = 1
_PERSON: Final = ("id", "name", "domain", "kind", "state", "canLogIn")
_SCOPE: Final = ("kind", "id", "name", "domain", "disabled", "domainID")
_TEXTS: Final = ("via", "credential", "inheritedFrom", "impliedBy", "expiresAt", "declared", "firstSeen")
"""The keys of the fields of a Row that follow its source."""
_AGAIN: Final = "Give --old the output of `moorage keystone review -o json`"


def json_lines(review: Review) -> Iterator[str]:
    """Yield the report with one row on each line, so that a large cloud's needs little memory."""
    head = {
        "format": FORMAT,
        "url": review.url,
        "date": review.date,
        "filters": review.filters._asdict(),
        "complete": not review.gaps,
        "notSeen": [gap._asdict() for gap in review.gaps],
    }
    lists = {"rows": review.rows}
    if changes := review.changes:
        head["since"] = changes.since
        lists = {"gained": changes.gained, "lost": changes.lost, "unconfirmed": changes.unconfirmed} | lists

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
    """Read an earlier report, or raise InputError."""
    try:
        report = json.loads(path.read_bytes())
        if report["format"] != FORMAT:
            raise InputError(str(path), f"has format {report['format']}", "Read it with the release that wrote it")

        unconfirmed = _rows(report.get("unconfirmed", ()))
        return Review(
            report["url"],
            report["date"],
            _rows(report["rows"]),
            [Gap(**gap) for gap in report["notSeen"]],
            filters=Filters(**report["filters"]),
            changes=Changes(report.get("since", ""), was_complete=False, gained=[], lost=[], unconfirmed=unconfirmed),
        )
    except OSError as error:
        raise InputError(str(path), error.strerror or "cannot be read", _AGAIN) from None
    except LookupError, TypeError, ValueError:
        raise InputError(str(path), "is not a whole review in JSON", _AGAIN) from None


def _rows(items: Iterable[JsonObject]) -> list[Row]:
    rows = []
    for item in items:
        person = Person(*(item["person"][key] for key in _PERSON))
        scope = Place(*(item["scope"][key] for key in _SCOPE))
        texts = (str(item[key]) for key in _TEXTS)
        rows.append(Row(person, Role(**item["role"]), scope, Source(item["source"]), *texts))
    return rows
