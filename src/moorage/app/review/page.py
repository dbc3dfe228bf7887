"""Write a review as one HTML file, which loads nothing else. All but the rows shows without a script."""

import json
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from html import escape
from importlib.resources import files
from string import Template
from typing import Final, NamedTuple

from moorage.core.listing import join_limited
from moorage.keystone.review.folding import people_in, without_implied
from moorage.keystone.review.model import ASSIGNED, UNDECLARED, Review, Row
from moorage.openstack.audit.findings import Gap

from .coverage import cloud_of, covered, summary
from .tables import HEADER, cells_of, changed_rows, labels_in

_NAMED: Final = 20


class _Question(NamedTuple):
    title: str
    selects: Callable[[Row], bool]


_QUESTIONS: Final = {
    "admin": _Question("Administrators", lambda row: row.is_admin and row.is_usable),
    "undeclared": _Question("Roles that no file declares", lambda row: row.declared == UNDECLARED),
    "disabled": _Question(
        "Disabled or missing users who keep a role", lambda row: row.person.state in ("disabled", "missing")
    ),
    "endless": _Question("Credentials that never expire", lambda row: not (row.source in ASSIGNED or row.expires_at)),
    "groups": _Question("Groups with unknown members", lambda row: row.person.is_group),
}


def page(review: Review) -> str:
    labels = labels_in(review)
    rows = without_implied(review.rows)
    changes = changed_rows(review, without_implied)

    def entry(row: Row, change: str = "") -> list[str]:
        topics = " ".join(name for name, question in _QUESTIONS.items() if question.selects(row))
        return [change, *cells_of(row, labels), topics]

    data = {
        "header": ["CHANGE", *HEADER],
        "rows": [*map(entry, rows)],
        "changes": [entry(row, kind) for kind, row in changes] if review.changes else None,
    }
    title = f"Access review of {cloud_of(review)}, {review.date}"
    return Template(files(__package__).joinpath("page.html").read_text()).substitute(
        title=escape(title),
        sheet_title="".join(f"\\{ord(character):06x}" for character in title),
        summary=escape(summary(review)),
        coverage="".join(f"<dt>{name}<dd>{escape(text)}" for name, text in covered(review).items()),
        answers="".join(_answers(review, rows, changes, labels)),
        gaps="".join(_gaps(review.gaps)),
        topics="".join(f'<option value="{name}">{item.title}</option>' for name, item in _questions(review).items()),
        data=json.dumps(data, separators=(",", ":")).replace("<", "\\u003c"),
    )


def _questions(review: Review) -> dict[str, _Question]:
    return {name: item for name, item in _QUESTIONS.items() if review.coverage.manifests or name != "undeclared"}


def _answers(
    review: Review, rows: Sequence[Row], changes: Sequence[tuple[str, Row]], labels: Mapping[str, str]
) -> Iterator[str]:
    none = "None in the part that this review covers" if review.gaps or review.coverage.narrowed_to else "None"

    def answer(title: str, link: str, found: Sequence[Row], *, marks_administrators: bool = False) -> str:
        marked = {row.person.id for row in found if row.is_admin and marks_administrators}
        ids = dict.fromkeys(row.person.id for row in found)
        names = join_limited([labels[id] + (" (admin)" if id in marked else "") for id in ids], _NAMED)
        text = f"<b>{people_in(found)}:</b> {escape(names)}" if found else none
        return f'<dt><a href="#{link}">{title}</a><dd>{text}'

    for kind in ("gained", "newly seen", "lost", "unconfirmed"):
        found = [row for change, row in changes if change == kind]
        if review.changes and (found or kind in ("gained", "lost")):
            title = f"{kind.capitalize()} since {review.changes.since}"
            yield answer(title, "view=changes", found, marks_administrators=True)

    for name, question in _QUESTIONS.items():
        if name in _questions(review):
            yield answer(question.title, f"view=person&amp;show={name}", [*filter(question.selects, rows)])
        else:
            yield f"<dt>{question.title}<dd><b>Not checked,</b> because the review was given no manifests"


def _gaps(gaps: Sequence[Gap]) -> Iterator[str]:
    """Fold the gaps of one kind, so that thousands of them do not push the rows away."""
    by_kind = defaultdict(list)
    for gap in gaps:
        by_kind[gap.id].append(f"{gap.object}: {gap.reason}")

    yield "<h2>This review is incomplete</h2>" if gaps else ""
    for first, *others in by_kind.values():
        if not others:
            yield f"<p>{escape(first)}</p>"
            continue

        lines = "".join(f"<li>{escape(line)}" for line in others)
        yield f"<details><summary>{escape(first)} (and {len(others)} similar)</summary><ul>{lines}</ul></details>"
