"""Leads sign a review in files that they edit by hand or in a spreadsheet."""

import csv
import io
import json
from dataclasses import replace

import pytest
from tests.keystone.project.harness import project
from tests.keystone.review.harness import ADMIN, ALICE, GUEST, MEMBER, OPTICS, of_group, review_of

from moorage.app.review.decisions import OF_OWNER, check_folder, read_folder, write_folder
from moorage.app.review.locations import Locations
from moorage.app.review.verification import Verifier
from moorage.core.errors import InputError
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.keystone.review.model import MAPPED, UNLISTED, Coverage, Role, Source
from moorage.openstack.audit.findings import Gap
from moorage.runtime.manifests.files import parsed

TEAM = "project-optics.csv"
READER = MEMBER._replace(role=Role("4", "reader"))
BOB = MEMBER._replace(person=ALICE._replace(id="8", name="=Bob, Jr;", contact="bob@example.org"))
ELSEWHERE = ADMIN._replace(scope=OPTICS._replace(id="9"))
OUTAGE = Gap("failed", "group", "why")
COVERAGE = Coverage(time=format_timestamp(utc_now()), manifests="cloud")


def write(folder, *rows, coverage=COVERAGE):
    locations = Locations(parsed(json.dumps(project()), "team.yaml"))
    return [path.name for path in write_folder(folder, review_of(*rows, coverage=coverage), locations)]


def table(path):
    return [*csv.reader(io.StringIO(path.read_text("utf-8-sig")))]


def people(path):
    return [row for row in table(path) if not row[0]]


def sign(path, decision, delimiter=","):
    stream = io.StringIO()
    csv.writer(stream, delimiter=delimiter).writerows([row[0] or decision, *row[1:], "", ""] for row in table(path))
    path.write_text(stream.getvalue())


def verify(folder, *rows, team=None, **fields):
    locations = Locations(parsed(json.dumps(team), "team.yaml") if team else [])
    return Verifier(folder, read_folder(folder), review_of(*rows, **fields), locations).verify()


def test_each_person_has_one_line_and_no_team_decides_about_admin(tmp_path):
    unowned = BOB._replace(scope=OPTICS._replace(id="9", name="lasers"))
    rows = (MEMBER, READER._replace(implied_by="member"), READER._replace(via="other@corp"), BOB, ADMIN, unowned)

    assert write(tmp_path, *(row._replace(via="admins@corp") if row is ADMIN else row for row in rows)) == [
        OF_OWNER,
        TEAM,
    ]

    bob, alice = people(tmp_path / TEAM)
    assert bob[1:3] == ["'=Bob, Jr;@corp", "bob@example.org"]
    assert alice[3] == "member (group staff@corp); reader (group other@corp)"
    assert [row[3].split()[0] for row in people(tmp_path / OF_OWNER)] == ["member", "admin"]


def test_without_manifests_each_project_has_a_file_of_its_own(tmp_path):
    rows = [MEMBER._replace(scope=OPTICS._replace(id=str(id), name=name)) for id, name in enumerate(["A", "a", "../x"])]

    assert len(write(tmp_path, *rows, coverage=COVERAGE._replace(manifests=""))) == 3
    assert len([*tmp_path.glob("*.csv")]) == 3


@pytest.mark.parametrize("delimiter", ",;\t")
@pytest.mark.parametrize(
    "save",
    [
        str.encode,
        lambda text: text.upper().encode("utf-8-sig"),
        lambda text: text.replace("\n", "\r").encode(),
        lambda text: text.replace("'", "").replace("\n", "\r\n\r\n").encode("utf-16"),
        lambda text: "\n".join(sorted(text.splitlines())).encode(),
        lambda text: f"\ufeffsep=;\n{text}".encode("utf-16"),
    ],
    ids=["plain", "upper case", "old line ends", "UTF-16", "sorted", "named separator"],
)
def test_file_as_people_save_it(tmp_path, delimiter, save):
    write(tmp_path, MEMBER, BOB)
    sign(tmp_path / TEAM, " Keep", delimiter)
    (tmp_path / TEAM).write_bytes(save((tmp_path / TEAM).read_text()))

    verdict = verify(tmp_path, MEMBER, BOB)

    assert (verdict.problems, verdict.decisions) == ([], {"keep": 2})


@pytest.mark.parametrize(
    ("edit", "place"),
    [
        pytest.param(lambda lines: lines[:-1], f"{TEAM}: the line of alice@corp", id="deleted line"),
        pytest.param(lambda lines: [*lines[:-1], lines[-1][4:]], f"{TEAM}:11: alice@corp", id="no decision"),
        pytest.param(lambda lines: [*lines[:-1], f"k{lines[-1]}"], f"{TEAM}:11: alice@corp", id="typo"),
        pytest.param(lambda lines: [*lines, "remove,alice@corp"], f"{TEAM}:12: alice@corp", id="two decisions"),
        pytest.param(lambda lines: [*lines, "keep,stranger"], f"{TEAM}:12:", id="added line"),
        pytest.param(lambda lines: [lines[0].replace("T", "t0"), *lines[1:]], TEAM, id="another review's file"),
        pytest.param(lambda lines: [], TEAM, id="emptied"),
    ],
)
def test_edit_that_decides_nothing_is_reported_with_its_place(tmp_path, edit, place):
    write(tmp_path, MEMBER, BOB)
    sign(tmp_path / TEAM, "keep")
    (tmp_path / TEAM).write_text("\n".join(edit((tmp_path / TEAM).read_text().splitlines())))

    (problem,) = verify(tmp_path, MEMBER, BOB).problems

    assert place in problem


def test_second_copy_of_a_file_is_not_ignored(tmp_path):
    write(tmp_path, MEMBER)
    sign(tmp_path / TEAM, "keep")
    (tmp_path / TEAM).copy(tmp_path / "project-optics (1).CSV")

    (problem,) = verify(tmp_path, MEMBER).problems

    assert "(1).CSV" in problem


def test_deleted_file_and_namesakes_need_their_decisions(tmp_path):
    namesake = MEMBER._replace(person=ALICE._replace(id="6", name="Alice"))
    write(tmp_path, MEMBER, namesake, ADMIN._replace(person=BOB.person))
    (tmp_path / OF_OWNER).unlink()

    assert len(verify(tmp_path).problems) == 3


@pytest.mark.parametrize(
    ("signed", "rows", "fields", "passing"),
    [
        pytest.param(MEMBER, [], {}, {"remove", "removed"}, id="gone"),
        pytest.param(MEMBER, [MEMBER], {}, set(), id="kept"),
        pytest.param(MEMBER, [READER._replace(source=Source.DIRECT)], {}, set(), id="another role"),
        pytest.param(MEMBER, [ADMIN], {}, set(), id="admin instead"),
        pytest.param(MEMBER, [MEMBER._replace(source=Source.TRUST)], {}, set(), id="trust"),
        pytest.param(MEMBER, [MEMBER._replace(source=Source.EC2_CREDENTIAL)], {}, {"remove", "removed"}, id="dead key"),
        pytest.param(MEMBER, [], {"unread": frozenset(Source)}, {"removed"}, id="unread"),
        pytest.param(MEMBER, [], {"groups": [of_group(UNLISTED)], "gaps": [OUTAGE]}, set(), id="outage"),
        pytest.param(MEMBER, [MEMBER._replace(person=ALICE._replace(id="new"))], {}, set(), id="created again"),
        pytest.param(MEMBER, [], {"team": project()}, set(), id="still declared"),
        pytest.param(MEMBER, [], {"team": project(), "groups": [of_group("")]}, {"remove", "removed"}, id="left"),
        pytest.param(MEMBER, [], {"team": project(groups=[])}, {"remove", "removed"}, id="no longer declared"),
        pytest.param(MEMBER, [], {"groups": [of_group(UNLISTED)]}, {"removed"}, id="unlisted group"),
        pytest.param(MEMBER, [], {"groups": [of_group(UNLISTED, READER)]}, {"removed"}, id="its other role"),
        pytest.param(ADMIN, [], {"groups": [of_group(UNLISTED)]}, {"remove", "removed"}, id="its lower role"),
        pytest.param(ADMIN, [], {"groups": [of_group(UNLISTED, ELSEWHERE)]}, {"removed"}, id="its admin elsewhere"),
        pytest.param(GUEST, [], {"groups": [of_group(MAPPED)]}, {"removed"}, id="no recent login"),
        pytest.param(of_group(UNLISTED), [], {"groups": [of_group("")]}, set(), id="group that is listed now"),
        pytest.param(ADMIN, [ELSEWHERE], {}, set(), id="admin elsewhere"),
        pytest.param(ADMIN, [MEMBER], {}, {"remove", "removed"}, id="demoted"),
        pytest.param(
            MEMBER,
            [MEMBER._replace(person=ALICE._replace(state="disabled", can_log_in=False))],
            {"groups": [of_group(UNLISTED)]},
            {"remove", "removed"},
            id="disabled",
        ),
    ],
)
@pytest.mark.parametrize("decision", ["remove", "removed"])
def test_removal_passes_only_on_evidence(tmp_path, signed, rows, fields, passing, decision):
    (file,) = write(tmp_path, signed)
    sign(tmp_path / file, decision)

    verdict = verify(tmp_path, *rows, **fields)

    assert (not verdict.problems) == (decision in passing)
    assert bool(verdict.attested) == (passing == {decision})


def test_signed_folder_is_never_overwritten_and_a_later_format_is_refused(tmp_path):
    write(tmp_path, MEMBER)
    assert replace(read_folder(tmp_path).review, changes=None) == review_of(MEMBER, coverage=COVERAGE)

    report = json.loads((tmp_path / "review.json").read_text())
    (tmp_path / "review.json").write_text(json.dumps(report | {"decisions": {"format": 2}}))

    for function in (check_folder, read_folder):
        with pytest.raises(InputError):
            function(tmp_path)
