"""In a list over the size limit, the largest clients are truncated so that the others stay cached."""

import pytest
from tests.fakes.pocketid import Fake

from moorage.pocketid.rest import rows as rest_rows
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import ListTooLarge
from moorage.pocketid.rest.rows import Rows

KIB = 1 << 10


@pytest.fixture(autouse=True)
def small(monkeypatch: pytest.MonkeyPatch) -> None:
    """A list of 100 KiB at most."""
    monkeypatch.setattr(rest_rows, "MAX_LIST_SIZE", 100 * KIB)
    monkeypatch.setattr(rest_rows, "MAX_READ_SIZE", 400 * KIB)


def truncate(row: str) -> str | None:
    """Truncate a row. Truncated rows are lower case."""
    return row.lower() if row.isupper() else None


def weigh(row: str) -> int:
    """Return a row's size: "A9" is 9 KiB, and a truncated row is 1 KiB."""
    return int(row[1:]) * KIB if row.isupper() else KIB


def rows() -> Rows[str]:
    return Rows("GET /rows", truncate, weigh)


def test_largest_rows_are_truncated_first() -> None:
    """Truncation continues until the list takes at most half of the limit."""
    found = rows()
    found.add(["A40", "B3", "C30"], 73 * KIB)
    found.add(["D30", "E2"], 32 * KIB)
    assert (found.found, found.weight) == (["a40", "B3", "c30", "D30", "E2"], 37 * KIB)


def test_list_within_the_limit_is_not_truncated() -> None:
    found = rows()
    found.add(["A90"], 90 * KIB)
    assert found.found == ["A90"]


def test_too_many_small_rows_are_an_error() -> None:
    with pytest.raises(ListTooLarge, match="the list would take more than 0 MiB of memory"):
        rows().add(["A2"] * 51, 102 * KIB)


def test_list_without_truncation_is_an_error_over_the_limit() -> None:
    """An export needs every row in full."""
    with pytest.raises(ListTooLarge):
        Rows[str]("GET /rows").add(["A101"], 101 * KIB)


def test_total_bytes_read_are_limited() -> None:
    """Otherwise a user's own server could keep the operator reading forever."""
    found = rows()
    for _ in range(4):
        found.add(["A90"], 90 * KIB)
    with pytest.raises(ListTooLarge):
        found.add(["A90"], 90 * KIB)


async def test_small_clients_stay_complete_beside_truncated_ones(fake: Fake, pocketid: PocketID) -> None:
    for number in range(9):
        urls = [f"https://app{number}.example.org/{index}" for index in range(200)]
        await pocketid.create_oidc_client({"id": f"heavy{number}", "name": f"heavy{number}", "callbackURLs": urls})
    await pocketid.create_oidc_client({"id": "light", "name": "light", "callbackURLs": ["https://light.example.org"]})
    found = {client.id: client for client in await pocketid.outline_oidc_clients()}
    assert len(found) == 10
    assert found["light"].raw["callbackURLs"] == ["https://light.example.org"]
    truncated = [client for client in found.values() if not client.whole]
    assert len(truncated) > 4
    assert {client.name for client in truncated} < {f"heavy{number}" for number in range(9)}
    with pytest.raises(ListTooLarge):
        await pocketid.list_oidc_clients()
