"""The order of steps that the secret rules take, against the model in secret_model.py."""

from dataclasses import replace
from datetime import timedelta
from itertools import chain, repeat

import pytest

from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.credentials.regeneration import ignored_request
from moorage.pocketid.oidcclient.credentials.rotation_schedule import Deferral, Deferred, Rotate
from moorage.pocketid.oidcclient.credentials.secrets import Blocked, Delete, NewSecret, Retired, Trigger
from moorage.pocketid.oidcclient.credentials.state import Mode, Secrets, mode_of, stores
from moorage.pocketid.oidcclient.credentials.status import summary
from moorage.pocketid.oidcclient.credentials.steps import step, trigger
from moorage.pocketid.types.oidcclient import KIND

from .secret_model import NOW, Crashed, SecretModel, row, run

MANAGED = Secrets(Mode.MANAGED, (), NOW)
INITIAL_ONLY = Secrets(Mode.INITIAL_ONLY, (), NOW)
DAY = timedelta(days=1)


def declared(value: str, **more: bool) -> Secrets:
    return replace(Secrets(Mode.DECLARED, (), NOW), declared=SecretText(value), **more)


def with_stored_secret(value: str = "aaaa-stored-value") -> SecretModel:
    model = SecretModel(stored=value)
    model.add_existing(value)
    return model


# --- generated secrets


@pytest.mark.case("PIDS19", "B68")
def test_a_new_secret_is_stored_before_the_old_one_is_deleted() -> None:
    model = with_stored_secret()
    model.regeneration_requested = True
    assert run(model, MANAGED) is None
    assert model.trace == ["mint manual", "store", "delete superseded", "annotation removed"]
    assert [model.values[item.id] for item in model.rows] == [model.stored]


@pytest.mark.case("PIDR16")
def test_first_secret_ignores_the_rotation_window() -> None:
    model = SecretModel()
    closed = Deferred(Deferral.WINDOW_MISSED, NOW + DAY, "closed")
    run(model, replace(MANAGED, rotation=closed))
    assert model.trace == ["mint initial", "store"]


@pytest.mark.case("P1")
def test_second_reconcile_writes_nothing() -> None:
    model = SecretModel()
    run(model, MANAGED)
    model.trace.clear()
    run(model, MANAGED)
    assert model.trace == []


@pytest.mark.parametrize(
    ("more", "why"),
    [
        ({}, Trigger.INITIAL),
        (
            {"stored": SecretText("aaaa-stored-value"), "regeneration_requested": True, "rotation": Rotate()},
            Trigger.MANUAL,
        ),
        ({"stored": SecretText("aaaa-stored-value"), "rotation": Rotate()}, Trigger.SCHEDULED),
        ({"stored": SecretText("zzzz-other-value")}, Trigger.DRIFT),
        ({"stored": SecretText("aaaa-stored-value")}, None),
    ],
)
def test_first_matching_trigger_names_the_rotation(more: dict[str, object], why: Trigger | None) -> None:
    assert trigger(replace(MANAGED, server_secrets=(row("a", "aaaa"),), **more)) == why  # type: ignore[arg-type]


@pytest.mark.case("PIDS16")
@pytest.mark.parametrize("held", [(), ("foreign-value-xxx",)])
def test_stored_value_missing_from_the_server_is_replaced(held: tuple[str, ...]) -> None:
    model = SecretModel(stored="aaaa-stored-value")
    for value in held:
        model.add_existing(value)
    run(model, MANAGED)
    assert model.trace[:2] == ["mint drift", "store"]
    assert [model.values[item.id] for item in model.rows] == [model.stored]


@pytest.mark.case("PIDS2", "PIDS17")
def test_ambiguous_secrets_are_kept_until_the_next_rotation() -> None:
    model = with_stored_secret()
    model.add_existing("aaaa-by-hand-value")
    model.add_existing("zzzz-by-hand-value")
    run(model, MANAGED)
    assert model.trace == []
    model.regeneration_requested = True
    run(model, MANAGED)
    assert [model.values[item.id] for item in model.rows] == [model.stored]


@pytest.mark.case("PIDS6")
def test_a_collision_is_discarded_and_tried_again() -> None:
    model = with_stored_secret()
    model.regeneration_requested = True
    model.next_values = iter(["aaaa-collides-too", "bbbb-new-value-xx"])
    run(model, MANAGED)
    assert model.trace[:4] == ["mint manual", "discard", "mint manual", "store"]
    assert model.stored == "bbbb-new-value-xx"


@pytest.mark.case("PIDS7")
def test_three_collisions_are_an_error_and_leave_nothing_behind() -> None:
    model = with_stored_secret()
    before = list(model.rows)
    model.regeneration_requested = True
    model.next_values = chain(repeat("aaaa-collides-too"))
    found = run(model, MANAGED)
    assert isinstance(found, Blocked)
    assert model.rows == before
    assert model.stored == "aaaa-stored-value"


@pytest.mark.case("PIDS12")
def test_a_delete_that_failed_is_planned_again() -> None:
    model = with_stored_secret()
    model.add_existing("bbbb-old-value-xx", age=300)
    model.add_existing("cccc-old-value-xx", age=200)
    with pytest.raises(Crashed):
        run(model, MANAGED, crash_after=1)
    assert [item.id for item in model.rows] == ["s0", "s2"]
    run(model, MANAGED)
    assert [item.id for item in model.rows] == ["s0"]


@pytest.mark.case("PIDS10")
def test_during_the_overlap_both_work_and_later_only_the_new_one() -> None:
    model, base = with_stored_secret(), replace(MANAGED, overlap=DAY)
    model.regeneration_requested = True
    run(model, base)
    assert model.authenticates("aaaa-stored-value")
    model.now += DAY - timedelta(seconds=1)
    run(model, base)
    assert model.authenticates("aaaa-stored-value")
    model.now += timedelta(seconds=1)
    run(model, base)
    assert [model.values[item.id] for item in model.rows] == [model.stored]


@pytest.mark.case("PIDX20")
def test_unstored_new_secret_is_stored_and_not_regenerated() -> None:
    model = SecretModel()
    created = NewSecret(model.create("bbbb-carried-over"), Trigger.INITIAL)
    run(model, replace(MANAGED, created=created))
    assert model.trace == ["store"]
    model.rows.clear()
    model.stored = None
    run(model, replace(MANAGED, created=created))
    assert model.trace[1:] == ["mint initial", "store"]


@pytest.mark.case("PIDX16")
def test_secret_created_with_the_client_is_stored() -> None:
    model = SecretModel()
    run(model, replace(MANAGED, created=NewSecret(model.create("bbbb-created-secret"), Trigger.INITIAL)))
    assert (model.trace, model.stored) == (["store"], "bbbb-created-secret")


@pytest.mark.case("PIDX17")
def test_public_clients_have_no_secret_and_leave_the_server_alone() -> None:
    for mode in (Mode.NONE, Mode.OFF):
        model = with_stored_secret()
        model.regeneration_requested = True
        base = Secrets(mode, (), NOW)
        run(model, base)
        assert model.trace == ["annotation removed"]
        assert replace(base, stored=SecretText("aaaa-stored-value")).value_to_store is None


# --- externally managed secrets


@pytest.mark.case("PIDS18")
def test_nothing_is_created_or_deleted_with_storing_disabled() -> None:
    model = with_stored_secret()
    model.rows.clear()
    model.add_existing("zzzz-by-hand-value")
    model.regeneration_requested = True
    run(model, replace(INITIAL_ONLY, rotation=Rotate()))
    assert model.trace == ["annotation removed"]


def test_new_client_gets_a_first_secret_with_storing_disabled() -> None:
    model = SecretModel(pending=True)
    model.add_existing("aaaa-made-and-lost")
    run(model, INITIAL_ONLY)
    assert model.trace == ["mint initial", "store", "delete superseded", "status: nothing pending"]
    model.add_existing("zzzz-by-hand-value")
    model.trace.clear()
    run(model, INITIAL_ONLY)
    assert model.trace == []


@pytest.mark.case("PIDX18")
def test_storing_switched_off_and_on_again_keeps_the_value() -> None:
    model = with_stored_secret()
    assert replace(INITIAL_ONLY, stored=SecretText("aaaa-stored-value")).value_to_store == SecretText(
        "aaaa-stored-value"
    )
    for base in (INITIAL_ONLY, MANAGED):
        run(model, base)
    assert model.trace == []


# --- a declared secret


@pytest.mark.case("PIDD1", "PIDD6")
def test_a_new_revision_is_pushed_stored_and_recorded_last() -> None:
    model = with_stored_secret()
    model.recorded = False
    run(model, declared("bbbb-declared-value"))
    assert model.trace == ["push", "store", "delete superseded", "status: version"]
    assert [model.values[item.id] for item in model.rows] == ["bbbb-declared-value"]


@pytest.mark.case("PIDD2", "PIDD3")
def test_a_declared_value_is_pushed_again_only_when_the_server_lost_it() -> None:
    model = with_stored_secret("bbbb-declared-value")
    run(model, declared("bbbb-declared-value"))
    assert model.trace == []
    model.rows.clear()
    run(model, declared("bbbb-declared-value"))
    assert model.trace == ["push", "status: version"]


@pytest.mark.case("PIDD7", "PIDD8")
def test_unstored_declared_value_is_pushed_and_replaces_the_old_one() -> None:
    model = SecretModel(recorded=False)
    model.add_existing("aaaa-declared-before")
    base = declared("bbbb-declared-value", stores_value=False)
    run(model, base)
    assert model.trace == ["push", "delete superseded", "status: version"]
    assert base.value_to_store is None


def test_value_pushed_twice_leaves_one_secret() -> None:
    model = with_stored_secret("bbbb-declared-value")
    model.add_existing("zzzz-by-hand-value")
    model.recorded = False
    run(model, declared("bbbb-declared-value"))
    assert [model.values[item.id] for item in model.rows] == ["bbbb-declared-value"]
    model.trace.clear()
    run(model, declared("bbbb-declared-value"))
    assert model.trace == []


def test_ambiguous_declared_secrets_are_resolved_by_another_push() -> None:
    """An earlier operator can leave a replaced value and its successor with the same prefix."""
    model = SecretModel()
    model.add_existing("prod-value-of-before")
    model.add_existing("prod-value-of-today")
    run(model, declared("prod-value-of-today", stores_value=False))
    assert [model.values[item.id] for item in model.rows] == ["prod-value-of-today"]


@pytest.mark.parametrize(
    "base",
    [
        Secrets(Mode.DECLARED, (), NOW),
        Secrets(Mode.INITIAL_ONLY, (), NOW),
        Secrets(Mode.OFF, (), NOW),
    ],
    ids=["fault", "kept", "off"],
)
def test_started_overlap_ends_in_every_mode(base: Secrets) -> None:
    """Secrets newer than the recorded one are kept, as is any that could be the stored value."""
    model = SecretModel()
    model.add_existing("aaaa-replaced-one", age=120)
    model.add_existing("bbbb-stored-value", age=110)
    model.recorded_id = model.add_existing("cccc-known-by-id", age=60)
    model.add_existing("dddd-of-a-person", age=10)
    model.stored = "bbbb-stored-value"
    run(model, replace(base, overlap=timedelta(hours=2)))
    assert model.trace == []
    model.now += timedelta(hours=2)
    run(model, replace(base, overlap=timedelta(hours=2)))
    assert [model.values[item.id][:4] for item in model.rows] == ["bbbb", "cccc", "dddd"]


def test_declared_value_retires_a_predecessor_with_the_same_prefix() -> None:
    """Values chosen by users often share a prefix, so the new one is identified by its ID."""
    model = with_stored_secret("prod-value-of-before")
    model.recorded = False
    run(model, declared("prod-value-of-today"))
    assert [model.values[item.id] for item in model.rows] == ["prod-value-of-today"]


@pytest.mark.case("PIDS15")
def test_a_declared_push_at_the_cap_makes_room() -> None:
    model = with_stored_secret()
    for number in range(19):
        model.add_existing(f"x{number:03d}-old-value", age=100 + number)
    model.recorded = False
    run(model, declared("bbbb-declared-value"))
    assert model.trace[:3] == ["delete cap", "push", "store"]


def test_invalid_declared_value_changes_nothing() -> None:
    model = with_stored_secret()
    model.add_existing("zzzz-by-hand-value")
    base = Secrets(Mode.DECLARED, (), NOW)
    run(model, base)
    assert model.trace == []
    assert replace(base, stored=SecretText("aaaa-stored-value")).value_to_store == SecretText("aaaa-stored-value")


def test_a_server_that_stores_another_value_than_was_sent_is_an_error() -> None:
    model = SecretModel()
    created = NewSecret(model.create("cccc-something-else"), Trigger.DECLARED)
    base = replace(declared("bbbb-declared-value"), server_secrets=tuple(model.rows), created=created)
    assert isinstance(step(base), Blocked)


@pytest.mark.case("PIDD10")
def test_removing_the_reference_keeps_the_value() -> None:
    model = with_stored_secret("bbbb-declared-value")
    run(model, MANAGED)
    assert (model.trace, model.stored) == ([], "bbbb-declared-value")


# --- modes and status


@pytest.mark.case("PIDD9")
@pytest.mark.parametrize(
    ("spec", "mode", "keeps"),
    [
        ({}, Mode.MANAGED, True),
        ({"isPublic": True}, Mode.NONE, False),
        ({"clientID": "https://app.example/client.json"}, Mode.NONE, False),
        ({"secret": {"enabled": False}}, Mode.OFF, False),
        ({"secret": {"storeClientSecret": False}}, Mode.INITIAL_ONLY, False),
        ({"clientSecretRef": {"name": "s", "key": "k"}}, Mode.DECLARED, True),
        ({"clientSecretRef": {"name": "s", "key": "k"}, "secret": {"enabled": False}}, Mode.DECLARED, False),
    ],
)
def test_mode_follows_the_spec(spec: dict[str, object], mode: Mode, keeps: bool) -> None:
    client = KIND.parse({"metadata": {"name": "app", "namespace": "n"}, "spec": spec})
    assert (mode_of(client), stores(client)) == (mode, keeps)
    assert (ignored_request(mode) is None) == (mode is Mode.MANAGED)


def test_summary_has_times_but_no_prefix() -> None:
    held = (row("old", "wxyz", 120), row("mine", "aaaa", 60))
    base = replace(MANAGED, server_secrets=held, stored=SecretText("aaaa-stored-value"), overlap=DAY)
    older, newer = summary(base)
    assert (older.retires, older.current, newer.retires, newer.current) == ("2026-03-02T11:00:00Z", False, None, True)
    assert "aaaa" not in repr(summary(base))


def test_rotation_at_the_cap_evicts_the_oldest_secret() -> None:
    held = tuple(row(f"x{n}", f"x{n:03d}", 100 + n) for n in range(19))
    mine = row("mine", "aaaa")
    base = replace(
        MANAGED,
        server_secrets=(*held, mine),
        stored=SecretText("aaaa-stored-value"),
        regeneration_requested=True,
        overlap=timedelta(days=1),
    )
    assert step(base) == Delete(("x18",), Retired.CAP)
