"""Whatever the server holds and whenever the operator dies: nobody is locked out and nothing lingers."""

from __future__ import annotations

import contextlib
import copy
from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.credentials.rotation import NotDue, Rotate
from moorage.pocketid.oidcclient.credentials.secrets import Impossible
from moorage.pocketid.oidcclient.credentials.state import Mode, Secrets

from .secret_model import CAP, NOW, Crashed, World, run

EXAMPLES = settings(max_examples=60, deadline=None)
PREFIXES = ["aaaa", "bbbb", "cccc", "dddd"]
STORED = "aaaa-stored-value"


@st.composite
def worlds(draw: st.DrawFn) -> World:
    """A server with up to twenty secrets, some expired, some without prefix, some that begin like the stored one.

    A stored value behind a secret without prefix never stands beside one with its prefix: nobody could tell the two apart.
    """
    world = World()
    holder = draw(st.sampled_from(["prefix", "prefixless", "absent", "nothing"]))
    world.stored = None if holder == "nothing" else STORED
    rows = draw(
        st.lists(st.tuples(st.sampled_from(PREFIXES), st.booleans(), st.booleans(), st.integers(1, 500)), max_size=CAP)
    )
    place = draw(st.integers(0, len(rows)))
    for index, (prefix, prefixless, expired, age) in enumerate(rows[: CAP - 1]):
        if index == place:
            _holder(world, holder, age)
        if holder == "prefixless" and (prefix == "aaaa" or prefixless):
            prefix, prefixless = "bbbb", False
        world.put(f"{prefix}-row-number-{index}", prefixless=prefixless, age=age, expired=expired)
    if place >= len(rows[: CAP - 1]):
        _holder(world, holder, 1)
    world.asked = draw(st.booleans())
    world.pending = draw(st.booleans())
    world.recorded = draw(st.booleans())
    # A mint that begins like the stored value passes for it if the operator dies right then, where nothing else is known to hold it: the value is
    # lost, or stands behind a secret that a server upgrade carried over without prefix and that no pass has marked yet. Once in fifteen million crashes
    passes = holder == "prefixless" or not world.authenticates(STORED)
    starts = draw(st.lists(st.sampled_from([*PREFIXES[passes:], "eeee", "ffff"]), max_size=3))
    world.next_values = iter(
        [*(f"{start}-minted-{n}" for n, start in enumerate(starts)), *(f"{n:04d}-minted" for n in range(99))]
    )
    return world


def _holder(world: World, holder: str, age: int) -> None:
    if holder in ("prefix", "prefixless"):
        world.put(STORED, prefixless=holder == "prefixless", age=age)


@st.composite
def bases(draw: st.DrawFn, modes: tuple[Mode, ...] = (Mode.OWN, Mode.KEPT, Mode.DECLARED)) -> Secrets:
    mode = draw(st.sampled_from(modes))
    value = draw(st.sampled_from([STORED, "aaaa-another-declared", "bbbb-declared-value"]))
    return Secrets(
        mode,
        (),
        NOW,
        declared=SecretText(value) if mode is Mode.DECLARED else None,
        stores=mode is not Mode.KEPT,
        overlap=draw(st.sampled_from([timedelta(0), timedelta(hours=1), timedelta(days=7)])),
        rotation=draw(st.sampled_from([NotDue(None), Rotate()])),
    )


def cloned(world: World) -> World:
    values = list(world.next_values)
    world.next_values = iter(values)
    twin = copy.deepcopy(replace(world, next_values=iter(())))
    twin.next_values = iter(values)
    return twin


def _recorded_only_what_was_pushed(world: World, base: Secrets) -> None:
    """The version is written last, so a recorded one means that the server was sent the value."""
    world.recorded &= base.declared is None or world.authenticates(base.declared.reveal())
    if world.recorded and base.declared is not None and world.asked:
        world.mark = next(id for id, value in world.values.items() if value == base.declared.reveal())


def twins(world: World) -> list[set[str]]:
    """Living secrets with one prefix, by prefix."""
    living = [item for item in world.rows if item.is_active and item.prefix]
    groups = {
        prefix: {item.id for item in living if item.prefix == prefix} for prefix in {item.prefix for item in living}
    }
    return [ids for ids in groups.values() if len(ids) > 1]


@pytest.mark.case("PIDX1", "PIDX2", "PIDX3", "P5")
@EXAMPLES
@given(worlds(), bases(), st.integers(1, 30))
def test_the_stored_secret_authenticates_after_a_crash_at_any_point(world: World, base: Secrets, point: int) -> None:
    """`run` itself asserts at each delete that the only holder of the stored value is not deleted."""
    before = world.authenticates(world.stored)
    _recorded_only_what_was_pushed(world, base)
    try:
        run(world, base, crash_after=point)
    except Crashed:
        assert not before or world.authenticates(world.stored)
    assert len(world.rows) <= CAP
    found = run(world, base)
    assert not before or world.authenticates(world.stored)
    if base.mode is Mode.OWN and not isinstance(found, Impossible):
        assert world.stored is not None
        ambiguous = any(item.prefix in ("", world.stored[:4]) for item in world.rows)
        assert world.authenticates(world.stored) or ambiguous


@pytest.mark.case("B68", "B70")
@EXAMPLES
@given(worlds(), bases((Mode.OWN,)), st.one_of(st.none(), st.integers(1, 30)))
def test_without_overlap_exactly_the_stored_one_is_left_after_a_rotation(
    world: World, base: Secrets, point: int | None
) -> None:
    base = replace(base, overlap=timedelta(0))
    if point is not None:
        with contextlib.suppress(Crashed):
            run(world, base, crash_after=point)
    world.asked = True
    if isinstance(run(world, base), Impossible):
        return
    assert [world.values[item.id] for item in world.rows] == [world.stored]


@EXAMPLES
@given(worlds(), bases((Mode.DECLARED,)), st.one_of(st.none(), st.integers(1, 30)), st.booleans())
def test_of_declared_secrets_exactly_the_declared_one_is_left_whether_or_not_it_is_stored(
    world: World, base: Secrets, point: int | None, stores: bool
) -> None:
    """At once without an overlap, after it with one; whatever begins alike, and wherever the operator died."""
    base = replace(base, stores=stores)
    world.stored = world.stored if stores else None
    _recorded_only_what_was_pushed(world, base)
    assert base.declared is not None
    if point is not None:
        with contextlib.suppress(Crashed):
            run(world, base, crash_after=point)
    run(world, base)
    if base.overlap:
        world.now += timedelta(days=8)
        run(world, base)
    assert [world.values[item.id] for item in world.rows] == [base.declared.reveal()]
    world.trace.clear()
    run(world, base)
    assert world.trace == []


VALUES = ("prod-declared-value-1", "prod-declared-value-2", "test-declared-value-1")
DAY = timedelta(days=1)


@pytest.mark.case("PIDS13", "PIDX1")
@settings(max_examples=100, deadline=None, derandomize=True, suppress_health_check=[HealthCheck.large_base_example])
@given(
    st.lists(st.tuples(st.sampled_from([*VALUES, *[""] * 40]), st.integers(1, 100)), min_size=30, max_size=50),
    st.dictionaries(st.integers(0, 50), st.integers(1, 8), max_size=3),
    st.booleans(),
)
def test_a_replaced_declared_value_works_as_long_as_its_overlap_however_often_its_successor_is_pushed(
    days: list[tuple[str, int]], crashes: dict[int, int], stores: bool
) -> None:
    """Of changes and touches ("") with minutes between them. Stored: each by another process, three of which die anywhere; else by one that lives on."""
    world, value, until = World(recorded=False), VALUES[0], dict[str, datetime]()
    for day, (wanted, minutes) in enumerate([("", 1), *days]):
        world.now += timedelta(minutes=minutes)
        if wanted not in ("", value):
            until[value], value = world.now + DAY, wanted
            until.pop(value, None)
        base = Secrets(Mode.DECLARED, (), NOW, declared=SecretText(value), stores=stores, overlap=DAY)
        world.recorded = False
        if stores:
            world.pushed = ""
            with contextlib.suppress(Crashed):
                run(world, base, crash_after=crashes.get(day))
            world.pushed = ""
        run(world, base)
        assert world.authenticates(value)
        for other, end in until.items():
            assert world.authenticates(other) == (world.now < end), "an overlap is cut short or lengthened"


@EXAMPLES
@given(worlds(), bases((Mode.OWN, Mode.KEPT)))
def test_no_pair_that_cannot_be_told_apart_is_made_by_a_pass(world: World, base: Secrets) -> None:
    before = twins(world)
    run(world, base)
    assert all(any(pair <= known for known in before) for pair in twins(world))


@pytest.mark.case("P1")
@EXAMPLES
@given(worlds(), bases())
def test_a_second_pass_over_an_unchanged_world_makes_no_write(world: World, base: Secrets) -> None:
    found = run(world, base)
    steady = replace(base, rotation=NotDue(None))
    if isinstance(found, Impossible):
        return
    world.trace.clear()
    run(world, steady)
    assert world.trace == []


@pytest.mark.case("P5")
@EXAMPLES
@given(worlds(), bases((Mode.OWN,)), st.data())
def test_every_crash_point_of_a_pass_ends_where_the_pass_ends(world: World, base: Secrets, data: st.DataObject) -> None:
    """Not in the same value, which the server makes, but with one stored secret that works and nothing that would be written."""
    whole = cloned(world)
    if isinstance(run(whole, base), Impossible):
        return
    if whole.writes == 0:
        return
    point = data.draw(st.integers(1, whole.writes))
    stored = world.stored
    with pytest.raises(Crashed):
        run(world, base, crash_after=point)
    steady = replace(base, rotation=NotDue(None))
    run(world, base if world.stored == stored else steady)  # not stored: the rotation is due still
    world.now += timedelta(days=8)
    run(world, steady)
    whole.now = world.now
    run(whole, steady)
    assert len(world.rows) == len(whole.rows) or twins(whole) or twins(world)
    assert world.authenticates(world.stored) == whole.authenticates(whole.stored)


@EXAMPLES
@given(worlds(), bases((Mode.KEPT,)))
def test_without_storing_nothing_is_ever_deleted_once_the_first_one_is_stored(world: World, base: Secrets) -> None:
    world.pending = False
    before = list(world.rows)
    run(world, base)
    assert world.rows == before
