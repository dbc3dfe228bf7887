"""Who gained and who lost what since an earlier report."""

import json
from dataclasses import replace

import pytest
from tests.keystone.review.harness import ADMIN, ALICE, GUEST, MEMBER, OPTICS, of_group, review_of

from moorage.app.review.stored import json_lines, read_review
from moorage.app.review.tables import table
from moorage.core.errors import InputError
from moorage.keystone.review.comparison import compare
from moorage.keystone.review.model import MAPPED, UNLISTED, Role, Source
from moorage.openstack.audit.findings import Gap

UNDATED = "".join(json_lines(replace(review_of(), date="09/01/2027")))
CREDENTIAL = MEMBER._replace(source=Source.APPLICATION_CREDENTIAL, credential="4")


@pytest.mark.parametrize(
    "edit",
    [
        {"person": ALICE._replace(name="alicia")},
        {"scope": OPTICS._replace(name="photonics")},
        {"source": Source.DIRECT, "via": ""},
    ],
)
def test_rename_or_another_source_is_no_change_and_keeps_the_date(edit):
    result = compare(review_of(MEMBER._replace(first_seen="today", **edit)), review_of(MEMBER))

    assert (result.changes.gained, result.changes.lost) == ([], [])
    assert [row.first_seen for row in result.rows] == ["earlier"]


def test_administrators_come_first():
    admin = MEMBER._replace(person=ALICE._replace(id="9", name="zoe"), role=Role("5", "admin"))

    _, rows = table(compare(review_of(MEMBER), review_of(admin)))

    assert [row[:3] for row in rows] == [("lost", "zoe@corp", "admin"), ("gained", "alice@corp", "member")]


@pytest.mark.parametrize(
    ("row", "edit", "is_lost"),
    [
        (MEMBER, {"person": ALICE._replace(state="disabled", can_log_in=False)}, True),
        (MEMBER, {"scope": OPTICS._replace(is_disabled=True)}, True),
        (MEMBER, {"person": ALICE._replace(state="unknown")}, False),
        (GUEST, {"person": GUEST.person._replace(state="disabled")}, False),
    ],
)
def test_access_that_cannot_be_used_is_lost(row, edit, is_lost):
    result = compare(review_of(row._replace(**edit), unread=frozenset(Source)), review_of(row))

    assert bool(result.changes.lost) == is_lost


@pytest.mark.parametrize(
    ("row", "unread", "is_lost"),
    [
        (MEMBER, Source.GROUP, False),
        (MEMBER._replace(source=Source.DIRECT), Source.GROUP, False),
        (MEMBER, Source.MAPPED_GROUP, True),
        (MEMBER, Source.TRUST, True),
        (GUEST, Source.MAPPED_GROUP, False),
        (CREDENTIAL, Source.APPLICATION_CREDENTIAL, False),
        (CREDENTIAL, Source.GROUP, False),
        (CREDENTIAL, Source.GRANT, True),
    ],
)
def test_what_could_not_be_read_is_not_lost(row, unread, is_lost):
    changes = compare(review_of(unread=frozenset({unread})), review_of(row)).changes

    assert (changes.lost, changes.unconfirmed) == (([row], []) if is_lost else ([], [row]))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_row_that_one_review_could_not_read_keeps_its_date_in_the_next(tmp_path, encoding):
    incomplete = compare(review_of(unread=frozenset(Source)), review_of(MEMBER))
    file = tmp_path / "old.json"
    file.write_text("\r\n".join(json_lines(incomplete)), encoding=encoding)

    result = compare(review_of(MEMBER._replace(first_seen="today")), read_review(file))

    assert (result.changes.gained, result.rows) == ([], [MEMBER])


def test_report_is_read_back_whole(tmp_path):
    review = review_of(MEMBER, GUEST._replace(expires_at="soon", declared="a.yaml:3"), CREDENTIAL)
    (tmp_path / "old.json").write_text("\n".join(json_lines(review)))

    assert replace(read_review(tmp_path / "old.json"), changes=None) == review


@pytest.mark.parametrize("text", ["", "[]", '{"format": 2}', '{"format": 1}', "PERSON  ROLE", UNDATED])
def test_other_file_is_refused(tmp_path, text):
    (tmp_path / "old.json").write_text(text)

    with pytest.raises(InputError, match=r"old\.json"):
        read_review(tmp_path / "old.json")


@pytest.mark.parametrize(
    ("row", "group", "is_proven"),
    [
        (MEMBER, of_group(UNLISTED), False),
        (MEMBER, of_group(UNLISTED, ADMIN), True),
        (MEMBER, of_group(UNLISTED)._replace(scope=OPTICS._replace(id="wiki")), True),
        (MEMBER, of_group(MAPPED), True),
        (GUEST, of_group(MAPPED), False),
        (GUEST, of_group(MAPPED)._replace(scope=OPTICS._replace(kind="system", id="all")), False),
        (CREDENTIAL, of_group(UNLISTED, ADMIN), False),
    ],
)
def test_group_hides_only_its_own_roles_in_both_directions(tmp_path, row, group, is_proven):
    (tmp_path / "old.json").write_text("".join(json_lines(review_of(groups=[group]))))

    gone = compare(review_of(groups=[group]), review_of(row)).changes
    new = compare(review_of(row), read_review(tmp_path / "old.json")).changes

    expected = ([row], []) if is_proven else ([], [row])
    assert (gone.lost, gone.unconfirmed) == (new.gained, new.newly_seen) == expected


@pytest.mark.parametrize(("gaps", "gained"), [([], [MEMBER]), ([Gap("failed", "group", "why")], [])])
def test_report_of_release_0_9_proves_no_gain_that_it_could_not_see(tmp_path, gaps, gained):
    report = json.loads("".join(json_lines(review_of(gaps=gaps))))
    kept = {key: report[key] for key in ("format", "url", "date", "filters", "complete", "notSeen", "rows")}
    (tmp_path / "old.json").write_text(json.dumps(kept))

    changes = compare(review_of(MEMBER, of_group(MAPPED)), read_review(tmp_path / "old.json")).changes

    assert (changes.gained, of_group(MAPPED) in changes.newly_seen) == (gained, True)


def test_disabled_user_whose_lookup_fails_has_gained_nothing():
    disabled = MEMBER._replace(person=ALICE._replace(state="disabled", can_log_in=False))

    changes = compare(review_of(MEMBER._replace(person=ALICE._replace(state="unknown"))), review_of(disabled)).changes

    assert (changes.gained, changes.unconfirmed) == ([], [disabled])
    assert [row.note for row in compare(review_of(disabled), review_of(MEMBER)).changes.lost] == ["disabled user"]


@pytest.mark.parametrize(("groups", "lost"), [([of_group("")], []), ([], [of_group(UNLISTED)])])
def test_group_that_can_be_listed_again_has_lost_nothing(groups, lost):
    assert compare(review_of(groups=groups), review_of(of_group(UNLISTED))).changes.lost == lost
