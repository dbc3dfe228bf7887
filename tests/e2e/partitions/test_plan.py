"""A seed always gives the same valid plan, and the twenty seeds cover every fault."""

from tests.e2e.partitions.access import BACKEND, OPTIONAL_RIGHTS, with_edit
from tests.e2e.partitions.plan import DEFAULT_SEEDS, INITIAL_EDITS, UNANSWERED_WRITES, Exit, Fault, plan_of

EPISODES = [episode for seed in DEFAULT_SEEDS for episode in plan_of(seed)]


def test_seed_decides_the_plan():
    assert plan_of(1) == plan_of(1) != plan_of(7)


def test_each_edit_starts_from_the_previous_one():
    for seed in range(200):
        declared = {}
        edits = [edit for episode in plan_of(seed) for edit in (*episode.grants, *episode.removals)]
        for edit in (*INITIAL_EDITS, *edits):
            assert declared.get(edit.resource, frozenset()) == edit.before != edit.after, seed
            declared = with_edit(declared, edit)


def test_every_episode_removes_access_in_both_services():
    for episode in EPISODES:
        assert {edit.resource.kind == BACKEND for edit in episode.removals} == {True, False}


def test_every_fault_occurs():
    assert {episode.fault for episode in EPISODES} == set(Fault)


def test_unanswered_writes_meet_every_exit_of_the_leader():
    exits = {episode.exit for episode in EPISODES if episode.fault in UNANSWERED_WRITES}

    assert exits == {None, Exit.KILL, Exit.FREEZE, Exit.CUT}


def test_every_right_is_removed_and_every_kind_deleted():
    removals = [edit for episode in EPISODES for edit in episode.removals]
    narrowed = {(edit.resource.kind, *(edit.before - edit.after)) for edit in removals if edit.after}

    assert narrowed == {(kind, right) for kind, rights in OPTIONAL_RIGHTS.items() for right in rights}
    assert {edit.resource.kind for edit in removals if not edit.after} == set(OPTIONAL_RIGHTS)
