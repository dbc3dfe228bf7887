"""The cached list that reconciles share, and its index by name."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

import pytest

from moorage.pocketid.rest.errors import Forbidden, Unreachable
from moorage.pocketid.rest.listings import Listing

OUR_KEY = "digest of our key"
NOW = datetime(2026, 11, 30, tzinfo=UTC)


@dataclass(frozen=True)
class Item:
    id: str
    name: str


ONE, TWO, OTHER = Item("1", "shop"), Item("2", "shop"), Item("3", "wiki")


async def listing_of(*items: Item) -> Listing[Item]:
    """Return a listing with these items."""
    listing: Listing[Item] = Listing(lambda item: item.name)
    await fetched(listing, NOW, *items)
    return listing


async def fetched(listing: Listing[Item], now: datetime, *items: Item) -> None:
    """Refresh the listing at `now`, from a server with these items."""

    async def fetch() -> tuple[Item, ...]:
        return items

    await listing.get(OUR_KEY, fetch, now, 1.0)


async def test_items_are_found_by_their_name() -> None:
    listing = await listing_of(ONE, TWO, OTHER)

    assert listing.named("shop") == (ONE, TWO)
    assert listing.named("blog") == ()


async def test_renamed_item_is_found_only_by_its_new_name() -> None:
    listing = await listing_of(ONE, TWO)
    listing.note(moved := Item("1", "wiki"))

    assert listing.named("shop") == (TWO,)
    assert (moved,) == listing.named("wiki")


async def test_forgotten_item_is_not_found() -> None:
    listing = await listing_of(ONE, TWO)
    listing.forget("1")
    listing.forget("7")

    assert listing.named("shop") == (TWO,)


async def test_refresh_replaces_the_name_index() -> None:
    listing = await listing_of(ONE, TWO)
    await fetched(listing, NOW + timedelta(seconds=2), OTHER)

    assert listing.named("shop") == ()
    assert listing.named("wiki") == (OTHER,)


async def test_writes_during_a_fetch_override_its_result() -> None:
    listing: Listing[Item] = Listing(lambda item: item.name)

    async def fetch() -> tuple[Item, ...]:
        listing.note(Item("1", "wiki"))
        listing.forget("2")
        return ONE, TWO

    assert {"1": Item("1", "wiki")} == await listing.get(OUR_KEY, fetch, NOW, 1.0)
    assert listing.named("shop") == ()


async def test_evicted_list_has_no_names() -> None:
    listing = await listing_of(ONE)
    listing.evict()

    assert listing.named("shop") == ()


async def test_failed_fetch_keeps_the_previous_items() -> None:
    listing = await listing_of(ONE)

    async def fetch() -> tuple[Item, ...]:
        raise Unreachable("GET /api/oidc/clients", "gone")

    with pytest.raises(Unreachable):
        await listing.get(OUR_KEY, fetch, NOW + timedelta(seconds=2), 1.0)
    assert listing.named("shop") == (ONE,)


async def test_cached_list_is_not_shared_with_another_key() -> None:
    listing = await listing_of(ONE)

    async def refused() -> tuple[Item, ...]:
        raise Forbidden("GET /api/oidc/clients", "forbidden")

    with pytest.raises(Forbidden):
        await listing.get("digest of a stranger's key", refused, NOW, 60.0)


async def test_failed_fetch_is_not_shared_with_another_key() -> None:
    listing: Listing[Item] = Listing()

    async def refused() -> tuple[Item, ...]:
        raise Forbidden("GET /api/oidc/clients", "forbidden")

    with pytest.raises(Forbidden):
        await listing.get("digest of a stranger's key", refused, NOW, 60.0)
    await fetched(listing, NOW, ONE)


async def test_list_expired_during_its_fetch_is_fetched_again() -> None:
    """Otherwise a client whose create response was lost would be created twice."""
    listing: Listing[Item] = Listing(lambda item: item.name)

    async def overtaken() -> tuple[Item, ...]:
        listing.expire()
        return ()

    await listing.get(OUR_KEY, overtaken, NOW, 1.0)
    await fetched(listing, NOW, OTHER)
    assert listing.named("wiki") == (OTHER,)


async def test_earlier_reconcile_reuses_a_newer_list() -> None:
    listing = await listing_of(OTHER)
    await fetched(listing, NOW - timedelta(seconds=2))
    assert listing.named("wiki") == (OTHER,)
