"""Each rule of the histories accepts a correct history, and rejects one with its fault."""

from dataclasses import replace

import pytest
from tests.e2e.partitions.access import BACKEND, EXISTS, USER, Access, Edit, Resource, creation
from tests.e2e.partitions.history import Disturbance, Edited, FinalState, History, Observed, Term
from tests.e2e.partitions.rules import REPAIR_SECONDS, violations

CORP, ANN = Resource(BACKEND, "corp"), Resource(USER, "ann")
ROLE, ADMIN = Access(CORP, "admin"), Access(ANN, "admin")
BASE = frozenset({Access(CORP, EXISTS), Access(ANN, EXISTS)})
GRANT_ROLE = Edit(CORP, frozenset({EXISTS}), frozenset({EXISTS, "admin"}))
GRANT_ADMIN = replace(GRANT_ROLE, resource=ANN)
OBJECTS = ("domain corp", "user ann")


@pytest.fixture
def history():
    """Two administrators lose their access while the standby is cut off. It then takes over, and writes nothing."""
    return History(
        edits=[
            Edited(0, creation(CORP, "admin")),
            Edited(0, creation(ANN, "admin")),
            Edited(11, GRANT_ROLE.reverted()),
            Edited(11, GRANT_ADMIN.reverted()),
        ],
        observations=[Observed(1, BASE | {ROLE, ADMIN}), Observed(12, BASE)],
        disturbances=[Disturbance(10, 70, "cut", hits=9)],
        terms=[Term(0, "first"), Term(72, "second")],
        final=FinalState(OBJECTS, OBJECTS),
        end=1000,
    )


def broken(history):
    return set(violations(history))


def restore_role(history, start, seconds):
    history.observations += [Observed(start, BASE | {ROLE}), Observed(start + seconds, BASE)]


def withdraw_unanswered(history, grant):
    history.edits += [Edited(100, grant, is_disturbed=True), Edited(101, grant.reverted())]


def test_correct_history_passes(history):
    assert violations(history) == {}


def test_brief_restoration_is_a_violation(history):
    restore_role(history, 73, seconds=0.1)

    assert broken(history) == {"removed_access_is_not_restored"}


def test_access_may_be_declared_again(history):
    history.edits.append(Edited(100, GRANT_ROLE))
    history.observations.append(Observed(101, BASE | {ROLE}))

    assert broken(history) == set()


def test_late_request_may_restore_access_for_a_while(history):
    withdraw_unanswered(history, GRANT_ROLE)
    restore_role(history, 126, seconds=REPAIR_SECONDS)

    assert broken(history) == set()


@pytest.mark.parametrize(
    ("grant", "time"),
    [
        (GRANT_ADMIN, 126),
        (replace(GRANT_ROLE, after=frozenset({EXISTS, "reader"})), 126),
        (GRANT_ROLE, 99),
        (GRANT_ROLE, 101 + REPAIR_SECONDS),
    ],
    ids=["other resource", "other right", "too early", "too late"],
)
def test_late_request_excuses_nothing_else(history, grant, time):
    withdraw_unanswered(history, grant)
    restore_role(history, time, seconds=0.1)

    assert broken(history) == {"removed_access_is_not_restored"}


def test_access_from_a_late_request_must_not_stay(history):
    withdraw_unanswered(history, GRANT_ROLE)
    restore_role(history, 126, seconds=REPAIR_SECONDS + 1)

    assert broken(history) == {"restored_access_does_not_stay"}


def test_further_fault_restarts_the_time_for_a_repair(history):
    withdraw_unanswered(history, GRANT_ROLE)
    history.disturbances.append(Disturbance(200, 260, "cut", hits=9))
    restore_role(history, 126, seconds=250)

    assert broken(history) == set()


def test_access_that_is_never_removed_again_breaks_three_rules(history):
    history.observations.append(Observed(73, BASE | {ROLE}))

    assert broken(history) == {"removed_access_is_not_restored", "restored_access_does_not_stay", "access_converges"}


def test_declared_access_must_not_be_interrupted(history):
    history.observations += [Observed(73, BASE - {Access(ANN, EXISTS)}), Observed(74, BASE)]

    assert broken(history) == {"declared_access_is_never_removed"}


def test_every_grant_must_take_effect(history):
    history.edits.append(Edited(100, GRANT_ROLE))

    assert broken(history) == {"access_converges"}


@pytest.mark.parametrize(
    ("final", "rule"),
    [
        ({"objects": (*OBJECTS, "user ann")}, "nothing_is_duplicated"),
        ({"objects": (*OBJECTS, "client old")}, "every_object_has_an_owner"),
        ({"unready": ("ann is not Ready",)}, "every_resource_becomes_ready"),
        ({"crashes": ("first exited with 1",)}, "no_replica_crashes"),
    ],
)
def test_final_state_is_checked(history, final, rule):
    history.final = replace(history.final, **final)

    assert broken(history) == {rule}


def test_interrupted_history_fails(history):
    history.interruption = "no replica took over"

    assert broken(history) == {"plan_is_completed"}


@pytest.mark.parametrize(
    "fields",
    [
        {"disturbances": []},
        {"disturbances": [Disturbance(10, 70, "cut", hits=0)]},
        {"terms": [Term(0, "first")]},
        {"observations": [Observed(1, BASE | {ROLE}), Observed(12, BASE)]},
        {"observations": [Observed(1, BASE | {ADMIN}), Observed(12, BASE)]},
    ],
    ids=["no fault", "no dropped packet", "no takeover", "no removal in Pocket-ID", "no removal in Keystone"],
)
def test_vacuous_history_fails(history, fields):
    assert broken(replace(history, **fields)) == {"history_is_not_vacuous"}
