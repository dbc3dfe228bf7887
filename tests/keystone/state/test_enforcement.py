"""Each change of an approved plan allows one write, and nothing else is sent. test_approval.py runs whole commands."""

import json
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest

from moorage.app.plan.changes import Change, describe
from moorage.app.plan.overlay import Write, assumed_id, created_id
from moorage.app.state import approval as approval_module
from moorage.app.state import writing as writing_module
from moorage.app.state.approval import Approval
from moorage.app.state.writing import Writing
from moorage.core.meta import Key
from moorage.http.client import Call

CORP, OTHER = Key("cloud", "corp"), Key("cloud", "other")
REAL_ID, MAPPED_ID = "1" * 32, "2" * 64


def request(method, path, body=None, *, held=False):
    return Change(CORP, Write(method, path, "", None, {}, body or {}), "", {}, frozenset(), held, temporary=False)


def file(backend=CORP, *, is_new=False, held=False, **fields):
    write = Write("", "", "domain_file", None if is_new else {}, {})
    return Change(backend, write, "", fields, frozenset(), held, temporary=False)


def grant(group):
    return "PUT", f"/domains/corp/groups/{group}/roles/member", {}


DISABLE = ("PATCH", "/domains/corp", {"domain": {"enabled": False, "description": ""}})


@pytest.mark.parametrize(
    ("sent", "is_allowed"),
    [
        (DISABLE, True),
        (("PATCH", "/domains/corp", {"domain": {"description": "", "enabled": False}}), True),
        (("PUT", *DISABLE[1:]), False),
        (("PATCH", "/domains/other", DISABLE[2]), False),
        (("PATCH", "/domains/corp", {"domain": {"enabled": False}}), False),
        (("", "", {}), False),
    ],
)
def test_write_must_equal_the_planned_one(sent, is_allowed):
    assert Approval([request(*DISABLE), file()]).allows(*sent) is is_allowed


def test_held_change_allows_nothing():
    assert not Approval([request(*DISABLE, held=True)]).allows(*DISABLE)


@pytest.mark.parametrize("planned", [1, 2, 3])
def test_each_change_allows_one_write(planned):
    approval = Approval([request(*DISABLE)] * planned)

    for _ in range(planned):
        assert approval.allows(*DISABLE)
        approval.note_write(*DISABLE, {"domain": {"id": "corp", "name": "corp"}})

    assert not approval.allows(*DISABLE)


def test_created_object_takes_the_place_of_its_assumed_id():
    create = ("POST", "/groups", {"group": {"name": "ops", "domain_id": "corp"}})
    approval = Approval([request(*create), request(*grant(created_id("/groups", create[2]["group"])))])
    assert not approval.allows(*grant(REAL_ID))

    approval.note_write(*create, {"group": {"id": REAL_ID, "name": "ops"}})

    assert approval.allows(*grant(REAL_ID))
    assert not approval.allows(*grant("3" * 32))


OPS = {"domain_id": "corp", "name": "ops"}
READS = {
    "the directory's group": ("/groups", OPS, MAPPED_ID, True),
    "a local group of that name": ("/groups", OPS, REAL_ID, False),
    "another group": ("/groups", OPS | {"name": "admins"}, MAPPED_ID, False),
    "a list of all groups": ("/groups", {"domain_id": "corp"}, MAPPED_ID, False),
    "a user of that name": ("/users", OPS, MAPPED_ID, False),
}


@pytest.mark.parametrize(("path", "query", "found", "is_allowed"), READS.values(), ids=READS)
def test_assumed_group_stands_only_for(path, query, found, is_allowed):
    approval = Approval([request(*grant(assumed_id("/groups", OPS)))])

    approval.note_read(path, query, {path[1:]: [{"id": found, "name": "ops"}]})

    assert approval.allows(*grant(found)) is is_allowed


def test_known_id_stays_valid_beside_assumed_ones():
    revoke = ("DELETE", f"/domains/corp/groups/{MAPPED_ID}/roles/admin", {})
    approval = Approval([request(*revoke), request(*grant(assumed_id("/groups", OPS)))])

    for name in ("ops", "OPS"):
        approval.note_read("/groups", OPS | {"name": name}, {"groups": [{"id": MAPPED_ID, "name": "ops"}]})

    assert approval.allows(*revoke)
    assert approval.allows(*grant(MAPPED_ID))


@dataclass
class Resources:
    declared: set = field(default_factory=lambda: {CORP})
    declared_projects: set = field(default_factory=set)
    installed: dict = field(default_factory=lambda: {"corp": {}})


@pytest.fixture(autouse=True)
def files(monkeypatch):
    """The changes of files in this run, and the further differences from the installed files."""
    files = SimpleNamespace(changed=[], differ=[])

    def compare(resources, _recognized):
        found = [*files.changed, *(files.differ if resources.installed else ())]
        return SimpleNamespace(changes=lambda _cache, held: [] if held else found)

    monkeypatch.setattr(approval_module, "FileComparison", compare)
    return files


FILES = {
    "the planned change": ([file(url="new")], file(url="new"), True),
    "a part of it": ([file(url="new", filter="new")], file(url="new"), True),
    "another value": ([file(url="new")], file(url="other"), False),
    "a further option": ([file(url="new")], file(url="new", filter="new"), False),
    "another backend's change": ([file(OTHER, url="new")], file(url="new"), False),
    "a creation in place of an edit": ([file(url="new")], file(is_new=True, url="new"), False),
    "a held change": ([file(held=True, url="new")], file(url="new"), False),
    "a file in place of a request": ([request(*DISABLE)], file(is_new=True), False),
    "a backend that the manifests leave alone": ([], file(OTHER, url="new"), True),
}


@pytest.mark.parametrize(("planned", "changed", "is_allowed"), FILES.values(), ids=FILES)
def test_file_may_get(files, planned, changed, is_allowed):
    files.changed = [changed]

    assert Approval(planned).unplanned_files(Resources(), None) == ([] if is_allowed else [changed])


def test_difference_from_an_installed_file_is_not_this_runs_change(files):
    files.differ = [file(url="by hand")]

    assert Approval([]).unplanned_files(Resources(), None) == []


class Apply:
    """Runs `Writing` with a script in place of the controllers. `log` has everything that leaves it."""

    def __init__(self, monkeypatch, files):
        self.log = []
        self.store = SimpleNamespace(version=0, cache=None, updated_since=lambda *_: None)
        self._files = files
        self._monkeypatch = monkeypatch

    def change_file(self, change):
        self._files.changed.append(change)
        self.store.version += 1

    async def run(self, planned, script):
        def call(method, path, body):
            self.log.append((method, path, body))
            return {}

        def read(path, query):
            return {"groups": [{"id": MAPPED_ID, "name": "ops"}], "domain": {"id": "corp", "name": "corp"}}

        cloud = SimpleNamespace(token={}, api=SimpleNamespace(call=call), read=read)
        cloud.forget_reads = lambda **_: self.log.append("forget reads")
        journal = SimpleNamespace(store=self.store, before_write=lambda: self.log.append("save"))
        writing = Writing(cloud, journal, Resources(), Approval(planned))

        @asynccontextmanager
        async def runner(*_):
            async def converge(_backends, _projects):
                if sending := script(writing):
                    await sending

            def describe_write(write, cloud, *, held):
                return describe(CORP, write, cloud, domain="corp", held=held)

            yield SimpleNamespace(converge=converge, events=[], describe=describe_write)

        self._monkeypatch.setattr(writing_module, "Runner", runner)
        await writing.run((), None)
        return writing.unplanned


@pytest.fixture
def apply(monkeypatch, files):
    return Apply(monkeypatch, files)


SENT = ["save", "forget reads", DISABLE]


async def test_progress_is_saved_before_a_planned_write(apply):
    def script(writing):
        writing.write(*DISABLE)
        writing.get("/groups", OPS)
        writing.write(*grant(MAPPED_ID))

    assert await apply.run([request(*DISABLE), request(*grant(assumed_id("/groups", OPS)))], script) == []
    assert apply.log == [*SENT, "save", "forget reads", (*grant(MAPPED_ID)[:2], None)]


async def test_controllers_request_needs_the_plan_too(apply):
    call = Call("PATCH", DISABLE[1], [("X-Auth-Token", "token")], json.dumps(DISABLE[2]).encode())

    assert len(await apply.run([], lambda writing: writing.send("", call, 1))) == 1
    assert apply.log == []


async def test_repeated_write_stops_the_run_and_is_shown(apply):
    def script(writing):
        writing.write(*DISABLE)
        writing.write(*DISABLE)
        pytest.fail("the controllers went on")

    [shown] = await apply.run([request(*DISABLE)], script)

    assert (shown.request, shown.held, apply.log) == ("PATCH /domains/corp", False, SENT)


async def test_unplanned_file_stops_even_a_planned_write(apply):
    def script(writing):
        apply.change_file(file(url="new"))
        writing.write(*DISABLE)

    assert await apply.run([request(*DISABLE)], script) == [file(url="new")]
    assert apply.log == []


async def test_unplanned_file_after_the_last_write_is_reported(apply):
    assert await apply.run([], lambda _: apply.change_file(file(url="new"))) == [file(url="new")]


async def test_later_save_does_not_forget_an_unplanned_write(apply):
    def script(writing):
        try:
            writing.write(*DISABLE)
        finally:
            apply.store.version += 1

    assert [change.request for change in await apply.run([], script)] == ["PATCH /domains/corp"]
