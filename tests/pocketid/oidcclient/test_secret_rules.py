"""The next step for each state of a client's secrets. No step deletes a secret that an application may still use."""

from dataclasses import replace
from datetime import timedelta

import pytest

from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.credentials import secrets as plans
from moorage.pocketid.oidcclient.credentials.retirement import retirement_plan, retirements
from moorage.pocketid.oidcclient.credentials.secrets import (
    Blocked,
    Delete,
    Discard,
    Generate,
    NewSecret,
    Push,
    Retired,
    Trigger,
)
from moorage.pocketid.oidcclient.credentials.state import Mode, Secrets
from moorage.pocketid.oidcclient.credentials.steps import next_retirement, step, trigger
from moorage.pocketid.rest.models import SECRET_CAP, CreatedSecret

from .secret_model import NOW, row

STORED, DECLARED = SecretText("aaaa-the-stored-value~"), SecretText("dddd-the-declared-value")
HOUR = timedelta(hours=1)
MINE = row("mine", "aaaa", 30)


def secrets(mode, *rows, **facts):
    return Secrets(Mode[mode], rows, NOW, **facts)


def created(secret, value, why=Trigger.INITIAL):
    return NewSecret(CreatedSecret(secret, value), why)


def superseded(*ids):
    return Delete(ids, Retired.SUPERSEDED)


TRIGGERS = {
    "a new client": (secrets("INITIAL_ONLY", initial_secret_pending=True), Trigger.INITIAL),
    "a value that a reverted move replaced": (secrets("INITIAL_ONLY", overwritten_by_move=True), Trigger.INITIAL),
    "a new client whose first secret is stored": (
        secrets("INITIAL_ONLY", initial_secret_pending=True, stored=STORED),
        None,
    ),
    "a client whose users manage its secrets": (secrets("INITIAL_ONLY"), None),
    **{f"mode {mode}": (secrets(mode, regeneration_requested=True), None) for mode in ("DECLARED", "OFF", "NONE")},
    "an edit that keeps the prefix": (secrets("MANAGED", MINE, stored=STORED, stored_value_edited=True), Trigger.DRIFT),
    "a known secret that exists": (secrets("MANAGED", MINE, stored=STORED, verified_id="mine"), None),
    "a known secret that a namesake replaced": (
        secrets("MANAGED", MINE, stored=STORED, verified_id="gone"),
        Trigger.DRIFT,
    ),
}


@pytest.mark.parametrize(("given", "expected"), TRIGGERS.values(), ids=TRIGGERS)
def test_secret_is_generated_for(given, expected):
    assert trigger(given) == expected


NEW = row("new", "aaaa", 0)
PUSHED = row("pushed", "dddd", 0)
OLD, FIRST, LAST = row("old", "oooo", 50), row("first", "dddd", 40), row("last", "dddd", 20)
REPEATED_PUSH = {
    "declared": DECLARED,
    "stored": DECLARED,
    "created": created(PUSHED, DECLARED, Trigger.DECLARED),
    "is_repeated_push": True,
    "first_pushed_id": "first",
    "recorded_id": "last",
    "overlap": HOUR,
}
STEPS = {
    "a first secret that collides": (
        secrets("INITIAL_ONLY", MINE, NEW, created=created(NEW, STORED), initial_secret_pending=True),
        Discard("new"),
    ),
    "a collision that is already stored": (
        secrets("MANAGED", MINE, NEW, created=created(NEW, STORED), stored=STORED, overlap=HOUR),
        None,
    ),
    "two collisions": (secrets("MANAGED", collisions=2), Generate(Trigger.INITIAL)),
    "a declared value that is unusable": (secrets("DECLARED", MINE), None),
    "a repeated push": (secrets("DECLARED", FIRST, LAST, PUSHED, **REPEATED_PUSH), superseded("first", "last")),
    "a repeated push, while the first copy dates an overlap": (
        secrets("DECLARED", OLD, FIRST, LAST, PUSHED, **REPEATED_PUSH),
        superseded("last"),
    ),
    "a repeated push, with only that copy": (
        secrets("DECLARED", OLD, FIRST, PUSHED, **REPEATED_PUSH | {"recorded_id": "first"}),
        None,
    ),
    # After a change of the mode, only the operator's own earlier secrets are retired.
    "an earlier secret": (secrets("OFF", OLD, MINE, LAST, recorded_id="mine"), superseded("old")),
    "someone else's secret of the same age": (secrets("OFF", row("twin", "tttt", 30), MINE, recorded_id="mine"), None),
    "an earlier secret that may be the stored one": (
        secrets("OFF", MINE, LAST, recorded_id="last", stored=STORED),
        None,
    ),
    "an earlier secret that is known not to be": (
        secrets("OFF", MINE, LAST, recorded_id="last", verified_id="last", stored=STORED),
        superseded("mine"),
    ),
}


@pytest.mark.parametrize(("given", "expected"), STEPS.values(), ids=STEPS)
def test_step_after(given, expected):
    assert step(given) == expected


def test_generation_stops_after_three_collisions():
    assert isinstance(step(secrets("MANAGED", collisions=3)), Blocked)


def full(*rows, filler="aaaa"):
    """Fill the client up to the cap with newer secrets, each with a prefix unlike its neighbours' unless one is given."""
    count = SECRET_CAP - len(rows)
    return [*rows, *(row(f"filler-{n}", filler or f"{n:04}", 10 - n / 10) for n in range(count))]


def copies(*ids, prefix="dddd"):
    return [row(id, prefix, 50 - index) for index, id in enumerate(ids)]


OTHER = row("other", "zzzz", 15)
PUSH = {"declared": DECLARED, "declared_revision_changed": True, "stored": STORED}
REPEAT = PUSH | {"stored": DECLARED, "is_repeated_push": True}
SLOTS = {
    # The first secret of each row is the oldest. The fillers may be the stored value.
    "the only spare secret": (secrets("MANAGED", *full(OTHER), stored=STORED, regeneration_requested=True), ["other"]),
    "never the stored value, for a generated secret": (
        secrets("MANAGED", *full(), stored=STORED, declared=DECLARED, regeneration_requested=True),
        None,
    ),
    "any secret, if no value is stored": (secrets("MANAGED", *full(OLD)), ["old"]),
    "the stored value as a last resort, for a push": (secrets("DECLARED", *full(MINE), **PUSH), ["mine"]),
    "an unknown secret before the stored value": (secrets("DECLARED", *full(MINE, OTHER), **PUSH), ["other"]),
    "an unknown secret before a copy of the declared value": (
        secrets("DECLARED", *full(FIRST, OTHER), **PUSH),
        ["other"],
    ),
    "a copy before the stored value": (secrets("DECLARED", *full(MINE, LAST), **PUSH), ["last"]),
    "a copy before the one in use": (secrets("DECLARED", *full(FIRST, LAST), **PUSH, recorded_id="first"), ["last"]),
    "an expired secret before an unknown one": (
        secrets("DECLARED", *full(OLD, row("expired", "eeee", 40, expired=True)), **PUSH),
        ["expired"],
    ),
    "an unknown secret before the expired one in use": (
        secrets("DECLARED", *full(row("expired", "eeee", expired=True), OLD), **PUSH, recorded_id="expired"),
        ["old"],
    ),
    "each once, when over the cap": (
        secrets("DECLARED", row("expired", "eeee", expired=True), *full(OLD), **PUSH),
        ["expired", "old"],
    ),
    # The first copy of a repeated push dates an overlap, and the last is in use.
    "the newest copy in between": (
        secrets("DECLARED", *full(*copies(*"abcde"), filler=""), **REPEAT, recorded_id="d"),
        ["c"],
    ),
    "the only copy in between": (
        secrets("DECLARED", *full(*copies(*"abc"), filler=""), **REPEAT, recorded_id="c"),
        ["b"],
    ),
    "an unknown secret, if no copy is in between": (
        secrets("DECLARED", *full(*copies(*"ab"), OTHER, filler=""), **REPEAT, recorded_id="b"),
        ["other"],
    ),
    "an unknown secret, if the copies may be the stored value": (
        secrets(
            "DECLARED",
            *full(*copies(*"abc"), OTHER, filler=""),
            **REPEAT | {"is_repeated_push": False},
            recorded_id="c",
        ),
        ["other"],
    ),
    "an unknown secret, if another value is stored": (
        secrets("DECLARED", *full(MINE, OTHER), **REPEAT | {"stored": STORED}),
        ["other"],
    ),
    "the oldest, among secrets without a prefix": (
        secrets("DECLARED", *full(*copies(*"abc", prefix=""), OTHER, filler=""), **REPEAT, recorded_id="c"),
        ["other"],
    ),
    "the oldest, among different values": (
        secrets("DECLARED", *full(OLD, MINE, LAST, filler=""), **REPEAT, recorded_id="last"),
        ["old"],
    ),
}


@pytest.mark.parametrize(("given", "deleted"), SLOTS.values(), ids=SLOTS)
def test_full_client_gives_up(given, deleted):
    found = step(replace(given, overlap=24 * HOUR))

    assert found == Delete(tuple(deleted), Retired.CAP) if deleted else isinstance(found, Blocked)


def test_client_with_a_free_slot_gives_up_nothing():
    assert step(secrets("DECLARED", *full()[1:], **PUSH)) == Push(DECLARED)


@pytest.mark.parametrize(
    ("is_active", "expires_at", "expected"),
    [(True, None, True), (True, NOW + HOUR, True), (True, NOW, False), (False, None, False)],
)
def test_secret_is_active_until_the_server_or_its_expiry_says_otherwise(is_active, expires_at, expected):
    assert plans.is_active(replace(MINE, is_active=is_active, expires_at=expires_at), NOW) is expected


@pytest.mark.parametrize(
    ("rows", "expected"),
    [([OLD, MINE], MINE), ([MINE, LAST], None), ([MINE, row("twin", "tttt", 30)], None), ([OLD], None), ([], None)],
)
def test_secret_is_the_newest_only_without_a_tie(rows, expected):
    assert plans.newest(rows, "mine") == expected


def test_secrets_without_a_prefix_do_not_collide():
    assert not plans.collides(row("new", ""), [row("old", "")], NOW)


def test_overlap_belongs_to_secrets_that_precede_the_current_one():
    twin = row("twin", "tttt", 30)

    assert retirements(MINE, [OLD, MINE, LAST], HOUR) == {"old": MINE.created_at + HOUR, "last": LAST.created_at}
    assert retirement_plan(MINE, [twin, MINE], HOUR, NOW) is None


@pytest.mark.parametrize(
    ("rows", "overlap", "expected"),
    [
        ([OLD, MINE], HOUR, MINE.created_at + HOUR),
        ([OLD, MINE], HOUR / 2, None),
        ([OLD], HOUR, None),
        ([OLD, row("mine", "aaaa", -5)], timedelta(0), None),
    ],
)
def test_client_is_enqueued_only_for_an_overlap_that_has_yet_to_end(rows, overlap, expected):
    assert next_retirement(secrets("MANAGED", *rows, stored=STORED, overlap=overlap)) == expected
