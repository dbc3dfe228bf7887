"""What an edit costs a sample of people, and whether that is a mistake."""

import pytest

from moorage.openstack.scripts.access_loss import Access, Person, loss_of


def access(groups=("Staff", "ops"), **people):
    return Access(groups, {name: Person(name, frozenset(held.split())) for name, held in people.items()})


def with_id(id):
    return TODAY._replace(people=TODAY.people | {"b": TODAY.people["b"]._replace(id=id)})


TODAY = access(a="staff ops", b="undeclared")
WITHOUT_A = access(b="undeclared")
WITHOUT_B = access(a="staff ops")
DEMOTED = access(a="ops", b="undeclared")
HIDDEN = access(["ops"], a="ops", b="undeclared")

# The access with the declared options, and the access if they still had the omitted lines.
RULES = {
    "everyone keeps everything": (TODAY, TODAY, "harmless"),
    "an omission that costs nothing": (TODAY, WITHOUT_A, "harmless"),
    "an undeclared group is lost": (access(a="staff ops", b=""), TODAY, "harmless"),
    "a group is gained": (access(a="staff ops", b="staff"), TODAY, "harmless"),
    "an unknown ID": (with_id(""), TODAY, "harmless"),
    "another ID": (with_id("other"), TODAY, "warned"),
    "a stated value ends a login": (WITHOUT_B, WITHOUT_B, "warned"),
    "a stated value ends every sampled login": (access(), access(), "warned"),
    "a stated value ends a membership": (DEMOTED, DEMOTED, "warned"),
    "the omitted line would have cost more": (DEMOTED, WITHOUT_A, "warned"),
    "an omission ends a login": (WITHOUT_B, TODAY, "held"),
    "an omission ends a membership": (DEMOTED, TODAY, "held"),
    "an omission adds to a stated loss": (access(), WITHOUT_A, "held"),
    "an omission turns a demotion into a lockout": (WITHOUT_A, DEMOTED, "held"),
    "a declared group is no longer found": (HIDDEN, HIDDEN, "held"),
}


@pytest.mark.parametrize(("declared", "restored", "expected"), RULES.values(), ids=RULES)
def test_judgment(declared, restored, expected):
    loss = loss_of(TODAY, declared, restored)

    assert (bool(loss.summary), loss.is_mistake) == (expected != "harmless", expected == "held")


@pytest.mark.parametrize(
    ("declared", "parts"),
    [
        (WITHOUT_A, [("1 of 2", "login", "('a')")]),
        (with_id("other"), [("1 of 2", "ID", "('b')")]),
        (access(a="", b=""), [("1 of 2", "'Staff', 'ops' ('a')")]),
        (HIDDEN, [("spec.groups: 'Staff'",), ("1 of 2", "'Staff' ('a')")]),
    ],
)
def test_summary_counts_and_names_each_loss_once(declared, parts):
    sentences = loss_of(TODAY, declared, declared).summary.split("; ")

    for sentence, words in zip(sentences, parts, strict=True):
        assert all(word in sentence for word in words), sentence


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

    assert loss_of(today, access(), access()).summary.endswith(shown)
