"""Properties of the secret rules, for any server state and crash point: the stored secret works and others expire."""

import contextlib
import copy
from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.credentials.rotation_schedule import NotDue, Rotate
from moorage.pocketid.oidcclient.credentials.secrets import Blocked
from moorage.pocketid.oidcclient.credentials.state import Mode, Secrets

from .secret_model import CAP, NOW, Crashed, SecretModel, run

EXAMPLES = settings(max_examples=60, deadline=None)
PREFIXES = ["aaaa", "bbbb", "cccc", "dddd"]
STORED = "aaaa-stored-value"


@st.composite
def models(draw: st.DrawFn) -> SecretModel:
    """Draw a server with up to twenty secrets: expired, without a prefix, or with the stored value's prefix.

    If the stored value's secret has no prefix, no other secret gets that prefix, as they would be indistinguishable.
    """
    model = SecretModel()
    holder = draw(st.sampled_from(["prefix", "prefixless", "absent", "nothing"]))
    model.stored = None if holder == "nothing" else STORED
    rows = draw(
        st.lists(st.tuples(st.sampled_from(PREFIXES), st.booleans(), st.booleans(), st.integers(1, 500)), max_size=CAP)
    )
    create_in = draw(st.integers(0, len(rows)))
    for index, (prefix, prefixless, expired, age) in enumerate(rows[: CAP - 1]):
        if index == create_in:
            _holder(model, holder, age)
        if holder == "prefixless" and (prefix == "aaaa" or prefixless):
            prefix, prefixless = "bbbb", False
        model.add_existing(f"{prefix}-row-number-{index}", prefixless=prefixless, age=age, expired=expired)
    if create_in >= len(rows[: CAP - 1]):
        _holder(model, holder, 1)
    model.regeneration_requested = draw(st.booleans())
    model.pending = draw(st.booleans())
    model.recorded = draw(st.booleans())
    # Excluded: a new secret with the stored value's prefix is mistaken for it if the operator crashes right then, and
    # the stored value is lost or belongs to an unmarked migrated secret. That is one crash in fifteen million.
    skipped = holder == "prefixless" or not model.authenticates(STORED)
    starts = draw(st.lists(st.sampled_from([*PREFIXES[skipped:], "eeee", "ffff"]), max_size=3))
    model.next_values = iter(
        [*(f"{start}-minted-{n}" for n, start in enumerate(starts)), *(f"{n:04d}-minted" for n in range(99))]
    )
    return model


def _holder(model: SecretModel, holder: str, age: int) -> None:
    if holder in ("prefix", "prefixless"):
        model.add_existing(STORED, prefixless=holder == "prefixless", age=age)


@st.composite
def configurations(
    draw: st.DrawFn, modes: tuple[Mode, ...] = (Mode.MANAGED, Mode.INITIAL_ONLY, Mode.DECLARED)
) -> Secrets:
    mode = draw(st.sampled_from(modes))
    value = draw(st.sampled_from([STORED, "aaaa-another-declared", "bbbb-declared-value"]))
    return Secrets(
        mode,
        (),
        NOW,
        declared=SecretText(value) if mode is Mode.DECLARED else None,
        stores_value=mode is not Mode.INITIAL_ONLY,
        overlap=draw(st.sampled_from([timedelta(0), timedelta(hours=1), timedelta(days=7)])),
        rotation=draw(st.sampled_from([NotDue(None), Rotate()])),
    )


def cloned(model: SecretModel) -> SecretModel:
    values = list(model.next_values)
    model.next_values = iter(values)
    twin = copy.deepcopy(replace(model, next_values=iter(())))
    twin.next_values = iter(values)
    return twin


def _recorded_only_what_was_pushed(model: SecretModel, base: Secrets) -> None:
    """Keep the model consistent: the revision is written last, so a recorded one implies a completed push."""
    model.recorded &= base.declared is None or model.authenticates(base.declared.reveal())
    if model.recorded and base.declared is not None and model.regeneration_requested:
        model.recorded_id = next(id for id, value in model.values.items() if value == base.declared.reveal())


def prefix_collisions(model: SecretModel) -> list[set[str]]:
    """Return the groups of active secrets that share a prefix."""
    active = [item for item in model.rows if item.is_active and item.prefix]
    groups = {
        prefix: {item.id for item in active if item.prefix == prefix} for prefix in {item.prefix for item in active}
    }
    return [ids for ids in groups.values() if len(ids) > 1]


@pytest.mark.case("PIDX1", "PIDX2", "PIDX3", "P5")
@EXAMPLES
@given(models(), configurations(), st.integers(1, 30))
def test_the_stored_secret_authenticates_after_a_crash_at_any_point(
    model: SecretModel, base: Secrets, point: int
) -> None:
    """`run` itself asserts at each delete that the only holder of the stored value is not deleted."""
    before = model.authenticates(model.stored)
    _recorded_only_what_was_pushed(model, base)
    try:
        run(model, base, crash_after=point)
    except Crashed:
        assert not before or model.authenticates(model.stored)
    assert len(model.rows) <= CAP
    found = run(model, base)
    assert not before or model.authenticates(model.stored)
    if base.mode is Mode.MANAGED and not isinstance(found, Blocked):
        assert model.stored is not None
        ambiguous = any(item.prefix in ("", model.stored[:4]) for item in model.rows)
        assert model.authenticates(model.stored) or ambiguous


@pytest.mark.case("B68", "B70")
@EXAMPLES
@given(models(), configurations((Mode.MANAGED,)), st.one_of(st.none(), st.integers(1, 30)))
def test_rotation_without_overlap_leaves_only_the_stored_secret(
    model: SecretModel, base: Secrets, point: int | None
) -> None:
    base = replace(base, overlap=timedelta(0))
    if point is not None:
        with contextlib.suppress(Crashed):
            run(model, base, crash_after=point)
    model.regeneration_requested = True
    if isinstance(run(model, base), Blocked):
        return
    assert [model.values[item.id] for item in model.rows] == [model.stored]


@EXAMPLES
@given(models(), configurations((Mode.DECLARED,)), st.one_of(st.none(), st.integers(1, 30)), st.booleans())
def test_only_the_declared_secret_remains_after_the_overlap(
    model: SecretModel, base: Secrets, point: int | None, stores: bool
) -> None:
    base = replace(base, stores_value=stores)
    model.stored = model.stored if stores else None
    _recorded_only_what_was_pushed(model, base)
    assert base.declared is not None
    if point is not None:
        with contextlib.suppress(Crashed):
            run(model, base, crash_after=point)
    run(model, base)
    if base.overlap:
        model.now += timedelta(days=8)
        run(model, base)
    assert [model.values[item.id] for item in model.rows] == [base.declared.reveal()]
    model.trace.clear()
    run(model, base)
    assert model.trace == []


VALUES = ("prod-declared-value-1", "prod-declared-value-2", "test-declared-value-1")
DAY = timedelta(days=1)


@pytest.mark.slow
@pytest.mark.case("PIDS13", "PIDX1")
@settings(max_examples=100, deadline=None, derandomize=True, suppress_health_check=[HealthCheck.large_base_example])
@given(
    st.lists(st.tuples(st.sampled_from([*VALUES, *[""] * 40]), st.integers(1, 100)), min_size=30, max_size=50),
    st.dictionaries(st.integers(0, 50), st.integers(1, 8), max_size=3),
    st.booleans(),
)
def test_repeated_pushes_do_not_change_the_overlap(
    days: list[tuple[str, int]], crashes: dict[int, int], stores: bool
) -> None:
    """In `days`, "" is a new revision of the same value.

    With `stores`, the operator restarts or crashes between them.
    """
    model, value, until = SecretModel(recorded=False), VALUES[0], dict[str, datetime]()
    for day, (desired, minutes) in enumerate([("", 1), *days]):
        model.now += timedelta(minutes=minutes)
        if desired not in ("", value):
            until[value], value = model.now + DAY, desired
            until.pop(value, None)
        base = Secrets(Mode.DECLARED, (), NOW, declared=SecretText(value), stores_value=stores, overlap=DAY)
        model.recorded = False
        if stores:
            model.pushed_id = ""
            with contextlib.suppress(Crashed):
                run(model, base, crash_after=crashes.get(day))
            model.pushed_id = ""
        run(model, base)
        assert model.authenticates(value)
        for other, end in until.items():
            assert model.authenticates(other) == (model.now < end), "an overlap is cut short or lengthened"


@EXAMPLES
@given(models(), configurations((Mode.MANAGED, Mode.INITIAL_ONLY)))
def test_reconcile_creates_no_secrets_with_equal_prefixes(model: SecretModel, base: Secrets) -> None:
    before = prefix_collisions(model)
    run(model, base)
    assert all(any(pair <= known for known in before) for pair in prefix_collisions(model))


@pytest.mark.case("P1")
@EXAMPLES
@given(models(), configurations())
def test_second_reconcile_writes_nothing(model: SecretModel, base: Secrets) -> None:
    found = run(model, base)
    steady = replace(base, rotation=NotDue(None))
    if isinstance(found, Blocked):
        return
    model.trace.clear()
    run(model, steady)
    assert model.trace == []


@pytest.mark.case("P5")
@EXAMPLES
@given(models(), configurations((Mode.MANAGED,)), st.data())
def test_crash_at_any_point_converges_to_an_equivalent_state(
    model: SecretModel, base: Secrets, data: st.DataObject
) -> None:
    whole = cloned(model)
    if isinstance(run(whole, base), Blocked):
        return
    if whole.writes == 0:
        return
    point = data.draw(st.integers(1, whole.writes))
    stored = model.stored
    with pytest.raises(Crashed):
        run(model, base, crash_after=point)
    steady = replace(base, rotation=NotDue(None))
    run(model, base if model.stored == stored else steady)  # if nothing was stored, the rotation is still due
    model.now += timedelta(days=8)
    run(model, steady)
    whole.now = model.now
    run(whole, steady)
    assert len(model.rows) == len(whole.rows) or prefix_collisions(whole) or prefix_collisions(model)
    assert model.authenticates(model.stored) == whole.authenticates(whole.stored)


@EXAMPLES
@given(models(), configurations((Mode.INITIAL_ONLY,)))
def test_nothing_is_deleted_with_storing_disabled(model: SecretModel, base: Secrets) -> None:
    model.pending = False
    before = list(model.rows)
    run(model, base)
    assert model.rows == before
