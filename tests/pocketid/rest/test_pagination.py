"""Pagination: every row is read once, lists that change are read again, and page sizes adapt."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.fakes.pocketid import Fake
from tests.fakes.pocketid.model import ApiKey, Grant, Group

from moorage.pocketid.export.inventory import full_inventory
from moorage.pocketid.rest import requests
from moorage.pocketid.rest import rows as rest_rows
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import InvalidResponse, ListTooLarge, TooLarge
from moorage.pocketid.rest.memory_budget import PAGE_SIZES, MemoryBudget
from moorage.pocketid.rest.pagination import Paged, list_all, pattern
from moorage.pocketid.rest.parsing import group_of
from moorage.pocketid.rest.requests import RestResponse


@pytest.mark.case("PIDX5")
async def test_all_pages_are_read(fake: Fake, pocketid: PocketID) -> None:
    for number in range(250):
        await pocketid.create_oidc_client({"id": f"c{number}", "name": f"n{number % 7}"})
    listed = await pocketid.list_oidc_clients()
    assert {item.id for item in listed} == {f"c{number}" for number in range(250)}
    assert pocketid.calls["list_oidc_clients"] == 3


@pytest.mark.parametrize("same_time", [False, True])
async def test_equal_sort_values_hide_no_row(fake: Fake, pocketid: PocketID, same_time: bool) -> None:
    """A database that was migrated from SQLite has whole seconds as creation times."""
    apis = [await pocketid.create_api("api", f"https://{number}.example.org") for number in range(120)]
    owner = await pocketid.create_user({"username": "ada", "email": "ada@example.org", "firstName": "Ada"})
    for number in range(120):
        await pocketid.create_oidc_client({"id": f"c{number}", "name": "wiki"})
        fake.store.grants[apis[0].id, f"c{number}"] = Grant(client=True)
        key = ApiKey(owner.id, str(number), "deploy", None, "2099-01-01T00:00:00Z", fake.clock.now())
        fake.store.keys[key.id] = key

    store = fake.store
    for row in (*store.clients.values(), *store.apis.values(), *store.keys.values()) if same_time else ():
        row.created = 0

    assert sorted(item.id for item in await pocketid.list_oidc_clients()) == sorted(store.clients)
    assert sorted(item.id for item in await pocketid.list_api_holders(apis[0].id)) == sorted(store.clients)
    assert sorted(item.id for item in await pocketid.list_apis()) == sorted(store.apis)
    assert sorted(item.id for item in await pocketid.list_api_keys(owner.id)) == sorted(store.keys)


async def test_rows_are_collected_across_orders_that_each_hide_some(fake: Fake, pocketid: PocketID) -> None:
    for number in range(150):
        await pocketid.create_oidc_client({"id": f"c{number}", "name": "wiki"})

    def hide_another_row_per_order(rows: list[Any], key: Any, _down: bool, offset: int, limit: int) -> list[Any]:
        hidden = 100 if key else 0
        return [*rows[:hidden], rows[hidden + 1], *rows[hidden + 1 :]][offset : offset + limit]

    fake.select_page = hide_another_row_per_order

    assert sorted(item.id for item in await pocketid.list_oidc_clients()) == sorted(fake.store.clients)


@pytest.mark.case("PIDX6", "PIDX7")
async def test_names_match_exactly_despite_like_wildcards(pocketid: PocketID) -> None:
    for name in ("Café", "café", "100% real", "100x real", "a_b", "axb", "a\\b", "a\\\\b", "plain"):
        await pocketid.create_user_group(name, "Shown")
    for wanted, found in (
        ("Cafe\u0301", "Café"), ("100% real", "100% real"), ("a_b", "a_b"), ("a\\b", "a\\b"), ("plain", "plain"),
    ):  # fmt: skip
        group = await pocketid.find_user_group_named(wanted)
        assert group is not None
        assert group.name == found
    assert await pocketid.find_user_group_named("Plain") is None


async def test_memberships_do_not_count_towards_the_limit_of_the_user_list(
    fake: Fake, pocketid: PocketID, monkeypatch: pytest.MonkeyPatch
) -> None:
    user = await pocketid.create_user({"username": "ada", "email": "ada@example.org", "firstName": "Ada"})
    groups = (Group(f"course-{number}", "Course", 0, users={user.id}) for number in range(100))
    fake.store.groups = {group.id: group for group in groups}
    monkeypatch.setattr(rest_rows, "MAX_LIST_SIZE", 10 << 10)

    assert user.id in {item.id for item in await pocketid.list_users(with_groups=False)}

    monkeypatch.setattr(rest_rows, "MAX_DISCARDED_SIZE", 10 << 10)
    with pytest.raises(ListTooLarge):
        await pocketid.list_users(with_groups=False)


async def test_export_does_not_read_the_members_of_directory_groups(fake: Fake, pocketid: PocketID) -> None:
    """A group of all students can exceed the limit of a response."""
    fake.config["ldapEnabled"] = "true"
    groups = (Group("students", "Students", 0, ldap_id="cn=students"), Group("team", "Team", 0))
    fake.store.groups = {group.id: group for group in groups}

    inventory = await full_inventory(pocketid)

    assert {group.name: group.users for group in inventory.groups} == {"students": None, "team": frozenset()}


async def test_an_empty_list_is_one_request(pocketid: PocketID) -> None:
    assert await pocketid.list_oidc_clients() == ()
    assert pocketid.calls["list_oidc_clients"] == 1


@given(st.text(max_size=40))
def test_a_pattern_differs_from_the_name_in_backslashes_only(name: str) -> None:
    assert len(pattern(name)) == len(name)
    assert all(a == b or (a, b) == ("\\", "_") for a, b in zip(name, pattern(name), strict=True))


class ChangingServer:
    """A server whose rows change between requests: `moves[n]` happens before the n-th request."""

    def __init__(self, rows: list[str], moves: dict[int, tuple[str, int]]) -> None:
        self.rows, self.moves, self.request_count = rows, moves, 0
        self.scale = MemoryBudget().of("moving")

    async def request(self, call: Any) -> RestResponse:
        kind, where = self.moves.get(self.request_count, ("", 0))
        if kind == "add":
            self.rows.insert(where % (len(self.rows) + 1), f"new{self.request_count}")
        elif kind == "drop" and self.rows:
            del self.rows[where % len(self.rows)]
        self.request_count += 1
        wanted = dict(call.params)
        number, limit = int(wanted["pagination[page]"]), int(wanted["pagination[limit]"])
        pages = max(1, -(-len(self.rows) // limit))
        number = min(number, pages)
        part = self.rows[(number - 1) * limit : number * limit]
        counts = {"totalPages": pages, "totalItems": len(self.rows), "currentPage": number}
        return RestResponse(200, {}, {"data": [{"id": row, "name": row} for row in part], "pagination": counts})


PAGE = PAGE_SIZES[0]
_MOVES = st.dictionaries(
    st.integers(0, 12), st.tuples(st.sampled_from(["add", "drop"]), st.integers(0, 400)), max_size=4
)


@given(st.integers(0, 3 * PAGE + 5), _MOVES)
async def test_changing_list_has_no_duplicates_or_fails(count: int, moves: dict[int, tuple[str, int]]) -> None:
    """A row can be missed only if an insertion and a deletion between two requests keep the total unchanged."""
    server = ChangingServer([f"r{number}" for number in range(count)], moves)
    untouched = {f"r{number}" for number in range(count)}
    try:
        rows = await list_all(server, Paged("list", "/rows", ("name",)), group_of)  # type: ignore[arg-type]
    except InvalidResponse:
        assert moves
        return
    ids = [row.id for row in rows]
    assert len(set(ids)) == len(ids)
    if not moves:
        assert set(ids) == untouched
        assert server.request_count == max(1, -(-count // PAGE))


class EndlessServer:
    """A server that always has one more page, each of this many bytes."""

    def __init__(self, weight: int) -> None:
        self.weight = weight
        self.scale = MemoryBudget().of("endless")

    async def request(self, call: Any) -> RestResponse:
        number = int(dict(call.params)["pagination[page]"])
        pagination = {"totalPages": number + 1, "totalItems": 0, "currentPage": number}
        return RestResponse(200, {}, {"data": [], "pagination": pagination}, self.weight)


@given(
    st.sampled_from(
        [None, [], {}, {"data": []}, {"data": [], "pagination": {}}, {"data": 1, "pagination": {"totalItems": 0}}]
    )
)
async def test_malformed_page_is_an_invalid_response(answer: Any) -> None:
    class Odd:
        scale = MemoryBudget().of("odd")

        async def request(self, _call: Any) -> RestResponse:
            return RestResponse(200, {}, answer)

    with pytest.raises(InvalidResponse):
        await list_all(Odd(), Paged("list", "/rows", ("name",)), group_of)  # type: ignore[arg-type]


class PageLimitedServer(ChangingServer):
    """A server whose pages are too large to read if they have more than `most` rows."""

    def __init__(self, rows: list[str], most: int) -> None:
        super().__init__(rows, {})
        self.most = most
        self.scale.budget.limit = 1 << 40

    async def request(self, call: Any) -> RestResponse:
        answer, most = await super().request(call), self.most
        if (rows := len(answer.body["data"])) > most:
            raise TooLarge("GET /rows", "the answer is larger than it may be")
        return RestResponse(200, {}, answer.body, rows * (8 << 20) // most if most else 0)


@pytest.mark.parametrize(("most", "refused", "pages"), [(100, 0, 3), (60, 1, 10), (8, 2, 50), (1, 3, 250)])
async def test_oversized_page_lowers_the_remembered_page_size(
    most: int, refused: int, pages: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("MAX_LIST_SIZE", "MAX_READ_SIZE"):
        monkeypatch.setattr(rest_rows, name, 1 << 40)
    server = PageLimitedServer([f"r{number}" for number in range(250)], most)
    for wasted in (refused, 0):
        server.request_count = 0
        rows = await list_all(server, Paged("list", "/rows", ("name",)), group_of)  # type: ignore[arg-type]
        assert {row.id for row in rows} == set(server.rows)
        assert server.request_count == pages + wasted


class SizeLimitedServer(ChangingServer):
    """A server with `weight` bytes per row, and a limit of 8 MiB per page."""

    def __init__(self, rows: list[str], weight: int) -> None:
        super().__init__(rows, {})
        self.weight = weight

    async def request(self, call: Any) -> RestResponse:
        answer = await super().request(call)
        weight = self.weight * len(answer.body["data"])
        if weight > 8 << 20:
            raise TooLarge("GET /rows", "the answer is larger than it may be")
        return RestResponse(200, {}, answer.body, weight)

    async def read(self) -> int:
        """Read all rows, and return the number of requests."""
        self.request_count = 0
        rows = await list_all(self, Paged("list", "/rows", ("name",)), group_of)  # type: ignore[arg-type]
        assert {row.id for row in rows} == set(self.rows)
        return self.request_count


async def test_page_size_grows_again_when_rows_shrink() -> None:
    """Otherwise large clients that were deleted would slow down every later read."""
    server = SizeLimitedServer([f"r{number}" for number in range(60)], 1 << 20)
    assert [await server.read() for _ in range(2)] == [14, 12]
    server.rows, server.weight = [f"r{number}" for number in range(200)], 1 << 16
    assert [await server.read() for _ in range(4)] == [40, 8, 2, 2]


async def test_page_size_stays_small_if_a_larger_page_would_not_fit() -> None:
    server = SizeLimitedServer([f"r{number}" for number in range(50)], 1 << 18)
    assert [await server.read() for _ in range(3)] == [3, 2, 2]


async def test_search_does_not_change_the_page_size() -> None:
    server = SizeLimitedServer([f"r{number}" for number in range(50)], 1 << 18)
    await server.read()
    server.rows, rows = ["r1"], server.rows
    await list_all(server, Paged("find", "/rows", ("name",), "r1"), group_of)  # type: ignore[arg-type]
    server.rows = rows
    assert await server.read() == 2


async def test_single_oversized_row_is_an_error() -> None:
    with pytest.raises(TooLarge):
        await list_all(PageLimitedServer(["r"], 0), Paged("list", "/rows", ("name",)), group_of)  # type: ignore[arg-type]


async def test_endless_list_is_an_error() -> None:
    with pytest.raises(InvalidResponse, match="does not end"):
        await list_all(EndlessServer(0), Paged("list", "/rows", ("name",)), group_of)  # type: ignore[arg-type]


async def test_list_over_the_memory_limit_is_an_error() -> None:
    """Any user can point an instance at their own server, so the total of all pages is limited too."""
    with pytest.raises(InvalidResponse, match="more than 64 MiB of memory"):
        await list_all(EndlessServer(8 << 20), Paged("list", "/rows", ("name",)), group_of)  # type: ignore[arg-type]


async def test_response_that_would_expand_past_the_limit_is_not_decoded(
    fake: Fake, pocketid: PocketID, monkeypatch: pytest.MonkeyPatch
) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    fake.store.clients["app"].settings["callbackURLs"] = ["x:/"] * 20_000
    monkeypatch.setattr(requests, "MAX_DECODED_SIZE", 1 << 20)
    decoded: list[int] = []
    monkeypatch.setattr(requests.wire, "loads_or_none", lambda body: decoded.append(len(body)))
    with pytest.raises(InvalidResponse, match="the response would take more than 1 MiB of memory"):
        await pocketid.list_oidc_clients()
    assert decoded == []
