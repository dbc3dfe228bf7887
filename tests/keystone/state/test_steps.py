"""A run appends each step to the state file, so that a save costs the same however many backends there are."""

import json
from contextlib import contextmanager
from unittest.mock import patch

import pytest
from tests.crashpoints import Fence, Killed
from tests.keystone.state.crashes import fenced
from tests.keystone.state.harness import directory, open_site

from moorage.apiserver.patch import merge_patch
from moorage.app.state import file
from moorage.app.state.file import read_state
from moorage.app.state.history import history_after
from moorage.app.state.journal import Journal
from moorage.core.errors import InputError
from moorage.keystone.access.api import Api

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]


def directories(count, *roles):
    names = (f"site-{number}" for number in range(count))
    return [merge_patch(directory(*roles), {"metadata": {"name": n}, "spec": {"domain": {"name": n}}}) for n in names]


@contextmanager
def written_sizes():
    with (
        patch.object(file, "write_atomic", wraps=file.write_atomic) as replaced,
        patch.object(file, "append_durably", wraps=file.append_durably) as appended,
    ):
        yield lambda: [len(call.args[1]) for call in (*replaced.mock_calls, *appended.mock_calls)]


def is_assignment(_api, method, path):
    return method in ("PUT", "DELETE") and "/roles/" in path


async def killed_apply(site, backends, assignments):
    site.declare(*backends)
    with fenced(Api, "call", Fence(assignments), is_assignment), pytest.raises(Killed):
        await site.change("apply", "--yes")


async def test_bytes_written_for_each_backend_stay_level(tmp_path):
    async def for_each(count):
        async with open_site(tmp_path / str(count)) as site:
            with written_sizes() as sizes:
                await site.apply(*directories(count, "member"))

            assert len(json.loads(site.state.read_text())["backends"]) == len(site.cloud.federated.grants) == count
            return sum(sizes()) / count

    assert await for_each(8) <= 1.5 * await for_each(2)


async def test_file_is_at_each_write_what_a_whole_save_would_be(site):
    before_write = Journal.before_write
    appended = []

    def checked(journal):
        earlier = read_state(site.state)
        before_write(journal)

        stored = read_state(site.state)
        assert stored.backends == journal._current().backends
        if site.state.read_text().splitlines()[-1] != "}" and stored != earlier:
            assert stored.history == history_after(earlier, stored)
            appended.append(stored.history)

    with patch.object(Journal, "before_write", checked):
        await site.apply(*directories(3, "member", "reader"))
        await site.apply(*directories(3, "reader"))

    assert appended[-1][-1].groups, "no appended step removed a role"
    assert len(read_state(site.state).history[-1].groups) == 3


async def test_torn_last_step_is_ignored_and_other_damage_is_refused(site):
    backends = directories(3, "member")
    await killed_apply(site, backends, assignments=2)
    *earlier, previous, last = site.state.read_text().splitlines(keepends=True)
    whole = read_state(site.state)

    for lines in ([last], [previous, last.replace("member", "reader")], [previous[:-9] + "\n", last], ["[]\n"]):
        site.state.write_text("".join([*earlier, *lines]))
        with pytest.raises(InputError):
            read_state(site.state)

    site.state.write_text("".join([*earlier, previous, last.rstrip()]).replace("\n", "\r\n"), "utf-8-sig")
    assert read_state(site.state) == whole

    site.state.write_text("".join([*earlier, previous, last[:-9]]))
    torn = read_state(site.state)
    site.state.write_text("".join([*earlier, previous]))
    assert torn == read_state(site.state) != whole

    site.state.write_text("".join([*earlier, previous, last[:-9]]))
    await site.change("apply", "--yes")
    assert len(site.cloud.federated.grants) == 3
