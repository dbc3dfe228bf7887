"""What an edit costs and gives a sample of people, and whether that is a mistake."""

import pytest

from moorage.openstack.scripts.access_change import Access, Person, Samples, change_of, losses_of


def access(groups=("Staff", "ops"), **people):
    return Access(groups, {name: Person(name, frozenset(held.split())) for name, held in people.items()})


def with_id(id, sample=None):
    sample = sample or TODAY
    return sample._replace(people=sample.people | {"b": sample.people["b"]._replace(id=id)})


def renamed(sample):
    return sample._replace(people={f"{name}@corp": person for name, person in sample.people.items()})


def without_ids(sample):
    return sample._replace(people={name: person._replace(id="") for name, person in sample.people.items()})


def judge(declared, restored=None, today=None, *, is_revert=False):
    return change_of(Samples(today or TODAY, declared, restored or declared), is_revert=is_revert)


TODAY = access(a="staff ops", b="undeclared")
WITHOUT_A = access(b="undeclared")
WITHOUT_B = access(a="staff ops")
DEMOTED = access(a="ops", b="undeclared")
HIDDEN = access(["ops"], a="ops", b="undeclared")
WITH_C = access(a="staff ops", b="undeclared", c="")
PROMOTED = access(a="staff ops", b="staff")
SWAPPED = access(a="staff ops", c="")

# The access with the declared options, and the access if they still had the omitted lines.
RULES = {
    "everyone keeps everything": (TODAY, TODAY, "harmless"),
    "an omission that costs nothing": (TODAY, WITHOUT_A, "harmless"),
    "an undeclared group is lost": (access(a="staff ops", b=""), TODAY, "harmless"),
    "an undeclared group is gained": (access(a="staff ops other", b="undeclared"), TODAY, "harmless"),
    "an unknown ID": (with_id(""), TODAY, "harmless"),
    "another ID": (with_id("other"), TODAY, "loss"),
    "a stated value ends a login": (WITHOUT_B, WITHOUT_B, "loss"),
    "a stated value ends every sampled login": (access(), access(), "loss"),
    "a stated value ends a membership": (DEMOTED, DEMOTED, "loss"),
    "a stated value renames everyone": (renamed(TODAY), renamed(TODAY), "loss"),
    "the omitted line would have cost more": (DEMOTED, WITHOUT_A, "loss"),
    "a stated value adds a login": (WITH_C, WITH_C, "gain"),
    "a stated value adds a membership": (PROMOTED, PROMOTED, "gain"),
    "a stated value swaps two people": (SWAPPED, SWAPPED, "loss gain"),
    "an omission ends a login": (WITHOUT_B, TODAY, "loss held"),
    "an omission ends a membership": (DEMOTED, TODAY, "loss held"),
    "an omission renames everyone": (renamed(TODAY), TODAY, "loss held"),
    "an omission adds to a stated loss": (access(), WITHOUT_A, "loss held"),
    "an omission turns a demotion into a lockout": (WITHOUT_A, DEMOTED, "loss held"),
    "an omission adds a login": (WITH_C, TODAY, "gain held"),
    "an omission adds a membership": (PROMOTED, TODAY, "gain held"),
    "an omission adds a login beside a stated loss": (SWAPPED, WITHOUT_B, "loss gain held"),
    "an omission adds a login beside a stated name": (renamed(WITH_C), renamed(TODAY), "loss gain held"),
    "an omission adds to a stated gain": (access(a="staff ops", b="", c="ops"), WITH_C, "gain held"),
    "a declared group is no longer found": (HIDDEN, HIDDEN, "loss held"),
}


@pytest.mark.parametrize(("declared", "restored", "expected"), RULES.values(), ids=RULES)
def test_judgment(declared, restored, expected):
    change = judge(declared, restored)

    found = {"loss": change.losses, "gain": change.gains, "held": change.is_mistake}
    assert (" ".join(word for word, applies in found.items() if applies) or "harmless") == expected


@pytest.mark.parametrize(
    ("declared", "restored", "is_held"),
    [
        (WITHOUT_B, TODAY, False),
        (renamed(TODAY), TODAY, False),
        (WITH_C, TODAY, True),
        (SWAPPED, WITH_C, True),
        (HIDDEN, TODAY, True),
    ],
)
def test_revert_may_omit_lines_only_to_remove_access(declared, restored, is_held):
    assert judge(declared, restored, is_revert=True).is_mistake is is_held


@pytest.mark.parametrize(
    ("declared", "parts"),
    [
        (WITHOUT_A, ["1 of 2 sampled users lose their login ('a')"]),
        (with_id("other"), ["1 of 2 sampled users get another ID ('b')"]),
        (access(a="", b=""), ["1 of 2 sampled users lose their membership of 'Staff', 'ops' ('a')"]),
        (HIDDEN, ["spec.groups: 'Staff'", "membership of 'Staff' ('a')"]),
        (renamed(TODAY), ["2 of 2 sampled users must log in with another name ('a', 'b')"]),
        (renamed(WITHOUT_A), ["their login ('a')", "another name ('b')"]),
        (renamed(DEMOTED), ["membership of 'Staff' ('a')", "another name ('a', 'b')"]),
        (access(a="staff ops", b="", c="ops"), ["1 of 3 sampled users gain a login ('c')"]),
        (PROMOTED, ["1 of 2 sampled users gain a membership of 'Staff' ('b')"]),
        (SWAPPED, ["lose their login ('b')", "gain a login ('c')"]),
    ],
)
def test_summary_counts_and_names_each_change_once(declared, parts):
    sentences = judge(declared).summary.split("; ")

    for sentence, ending in zip(sentences, parts, strict=True):
        assert sentence.endswith(ending)


def test_rename_without_known_ids_is_reported_as_possible():
    change = judge(without_ids(renamed(TODAY)), today=without_ids(TODAY))

    assert "2 of 2 sampled users lose their login or their name" in change.losses
    assert "2 of 2 sampled users gain a login or a name" in change.gains


def test_name_that_passes_to_another_person_is_reported():
    taken_over = TODAY._replace(people={"a": TODAY.people["a"], "b": Person("c", frozenset()), "z": TODAY.people["b"]})

    assert "another ID ('b')" in judge(taken_over).losses


def test_members_are_in_a_declared_group():
    assert access(a="staff", b="undeclared").members == ["a"]


def test_joined_samples_list_everything_once():
    assert access(["ops"], a="").joined(access(["ops", "hr"], b="")) == access(["ops", "hr"], a="", b="")


def test_losses_name_the_login_or_the_group():
    today, declared = access(a="", b="staff", c="staff"), access(b="", c="staff", d="")

    assert losses_of(Samples(today, declared, declared)) == [("a", ""), ("b", "Staff")]


def test_affected_names_differ_in_either_direction():
    assert Samples(TODAY, SWAPPED, TODAY).affected == ["b", "c"]


@pytest.mark.parametrize(
    ("names", "shown"),
    [
        ("cba", "('a', 'b', 'c')"),
        ("edcba", "('a', 'b', 'c' and 2 more)"),
        (["\x1b[2J"], r"('\x1b[2J')"),
        (["x" * 5000], f"('{'x' * 64}')"),
    ],
)
def test_examples_are_few_short_and_printable(names, shown):
    today = access(**dict.fromkeys(names, ""))

    assert judge(access(), today=today).losses.endswith(shown)
