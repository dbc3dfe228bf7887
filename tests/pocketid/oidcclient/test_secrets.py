"""The rules for identifying the stored client secret and for deleting the others."""

from datetime import timedelta

import pytest

from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.credentials import secrets as plans
from moorage.pocketid.oidcclient.credentials.retirement import retirement_plan
from moorage.pocketid.oidcclient.credentials.secrets import Blocked, Delete, Discard, NewSecret, Retired, Trigger
from moorage.pocketid.rest.models import CreatedSecret

from .secret_model import NOW, row

VALUE = SecretText("abcd-the-stored-value")
HOUR = timedelta(hours=1)


def resolved(*rows: plans.ClientSecret, value: SecretText = VALUE) -> str | None:
    found = plans.resolve(value, rows, NOW)
    return found.id if found else None


@pytest.mark.case("PIDS1")
def test_one_prefix_match_wins_over_secrets_without_prefix() -> None:
    assert resolved(row("old", ""), row("mine", "abcd"), row("other", "wxyz")) == "mine"


@pytest.mark.case("PIDS2")
def test_two_prefix_matches_are_ambiguous() -> None:
    assert resolved(row("a", "abcd"), row("b", "abcd"), row("old", "")) is None


@pytest.mark.case("PIDS3")
def test_a_lone_secret_without_prefix_is_claimed_and_two_are_not() -> None:
    assert resolved(row("old", ""), row("other", "wxyz")) == "old"
    assert resolved(row("old", ""), row("older", "")) is None


@pytest.mark.case("PIDS4")
def test_expired_secrets_never_match() -> None:
    assert resolved(row("gone", "abcd", expired=True)) is None
    assert resolved(row("gone", "", expired=True)) is None
    assert resolved(row("gone", "abcd", expired=True), row("mine", "abcd")) == "mine"


@pytest.mark.case("PIDS5")
@pytest.mark.parametrize("text", ["abcd", "abc", "a"])
def test_a_value_of_at_most_four_characters_matches_no_prefix(text: str) -> None:
    assert resolved(row("a", text), value=SecretText(text)) is None
    assert resolved(row("a", text), row("old", ""), value=SecretText(text)) == "old"


@pytest.mark.case("PIDX11")
@pytest.mark.parametrize("text", ["abcd-the-stored-value\n", "abcd\ufffd\ufffd", "", "abcdé-value"])
def test_invalid_value_matches_no_secret(text: str) -> None:
    assert not plans.present(SecretText(text), [row("a", "abcd"), row("old", "")], NOW)


@pytest.mark.case("PIDS17")
def test_ambiguous_match_counts_as_present() -> None:
    assert plans.present(VALUE, [row("a", "abcd"), row("b", "abcd")], NOW)


@pytest.mark.case("PIDS6", "PIDS8")
def test_new_secret_with_an_active_secrets_prefix_is_discarded() -> None:
    created = NewSecret(CreatedSecret(row("new", "abcd", 0), VALUE), Trigger.INITIAL)
    assert plans.collision_plan(created, [row("a", "abcd"), row("new", "abcd", 0)], NOW) == Discard("new")
    assert plans.collision_plan(created, [row("a", "abcd", expired=True), row("new", "abcd", 0)], NOW) is None
    assert plans.collision_plan(created, [row("old", ""), row("new", "abcd", 0)], NOW) is None


@pytest.mark.case("PIDS9", "PIDS11")
def test_retirement_takes_all_but_the_current_one_oldest_first() -> None:
    current = row("mine", "abcd", 10)
    held = [row("foreign", "zzzz", 1), current, row("old", "", 300), row("gone", "abcd", 200, expired=True)]
    assert retirement_plan(current, held, timedelta(0), NOW) == Delete(("old", "gone", "foreign"), Retired.SUPERSEDED)
    assert retirement_plan(current, [current], timedelta(0), NOW) is None


@pytest.mark.case("PIDS10")
@pytest.mark.parametrize(("late", "retires"), [(timedelta(microseconds=-1), False), (timedelta(0), True), (HOUR, True)])
def test_the_overlap_counts_from_the_creation_of_the_current_one(late: timedelta, retires: bool) -> None:
    current = row("mine", "abcd", 0)
    plan = retirement_plan(current, [row("old", "wxyz", 9999), current], HOUR, NOW + HOUR + late)
    assert (plan is not None) == retires


@pytest.mark.case("PIDS10", "PIDS13")
def test_each_overlap_counts_from_its_own_replacement() -> None:
    """If the overlap equals the interval, each rotation retires the secret before the previous one."""
    held = [row("first", "aaaa", 125), row("second", "bbbb", 62), row("third", "cccc", 2)]
    assert retirement_plan(held[2], held, HOUR, NOW) == Delete(("first",), Retired.SUPERSEDED)
    assert retirement_plan(held[2], held, HOUR, NOW + HOUR) == Delete(("first", "second"), Retired.SUPERSEDED)


@pytest.mark.case("PIDS9")
def test_secret_newer_than_the_current_one_gets_no_overlap() -> None:
    held = [row("mine", "aaaa", 100), row("stray", "bbbb", -1)]
    assert retirement_plan(held[0], held, HOUR, NOW) == Delete(("stray",), Retired.SUPERSEDED)


@pytest.mark.case("PIDX10")
def test_zero_overlap_retires_immediately_despite_clock_skew() -> None:
    """The Date header has whole seconds, so a new secret's createdAt can appear to be in the future."""
    current = row("mine", "abcd", -5)
    assert retirement_plan(current, [row("old", "wxyz"), current], timedelta(0), NOW) is not None


@pytest.mark.case("PIDS13")
def test_cap_evicts_the_oldest_secret_that_cannot_be_the_stored_one() -> None:
    held = [row(f"x{n}", "wxyz", 100 - n) for n in range(17)] + [row("mine", "abcd", 900), row("old", "", 800)]
    assert plans.cap_plan(held, VALUE, NOW) is None
    held.append(row("gone", "abcd", 700, expired=True))
    assert plans.cap_plan(held, VALUE, NOW) == Delete(("gone",), Retired.CAP)


@pytest.mark.case("PIDS14")
def test_cap_evicts_nothing_if_every_secret_could_be_the_stored_one() -> None:
    plan = plans.cap_plan([row(f"x{n}", "abcd") for n in range(20)], VALUE, NOW)
    assert isinstance(plan, Blocked)
    assert "abcd" not in plan.message


@pytest.mark.case("PIDS15")
def test_a_declared_push_may_evict_possible_holders_after_all_others() -> None:
    held = [row(f"x{n}", "abcd", 100 + n) for n in range(20)]
    assert plans.cap_plan(held, VALUE, NOW, declared=VALUE) == Delete(("x19",), Retired.CAP)
    held[3] = row("other", "wxyz", 1)
    assert plans.cap_plan(held, VALUE, NOW, declared=VALUE) == Delete(("other",), Retired.CAP)


@pytest.mark.case("PIDS15")
def test_declared_push_evicts_stored_and_verified_secrets_last() -> None:
    """The stored value must keep working while the credentials Secret cannot be written."""
    declared = SecretText("wxyz-declared-value")
    held = [row("stored", "abcd", 900), row("known", "efgh", 800), *(row(f"x{n}", "wxyz", 100 + n) for n in range(18))]
    assert plans.cap_plan(held, VALUE, NOW, declared=declared, in_use_id="known") == Delete(("x17",), Retired.CAP)


@pytest.mark.case("PIDD4")
@pytest.mark.parametrize(
    ("text", "fault"),
    [
        ("0123456789abcdef", None),
        ("                ", None),
        ("0123456789abcde", "fewer than 16"),
        ("0123456789abcdef\n", "printable ASCII"),
        ("0123456789abcdéf", "printable ASCII"),
        ("0123456789abcde\x7f", "printable ASCII"),
    ],
)
def test_a_declared_value_is_sixteen_printable_characters(text: str, fault: str | None) -> None:
    found = plans.declared_secret_error(SecretText(text), "source/key", "source", "own")
    assert (found is None) if fault is None else (fault in str(found))
    assert text not in str(found)


@pytest.mark.case("PIDD5")
def test_a_declared_value_never_comes_from_the_credentials_secret() -> None:
    found = plans.declared_secret_error(SecretText("0123456789abcdef"), "own/client_secret", "own", "own")
    assert "refer to another Secret" in str(found)


def test_a_declared_value_that_is_missing_is_an_error() -> None:
    assert "does not exist" in str(plans.declared_secret_error(None, "source/key", "source", "own"))


@pytest.mark.case("PIDD1")
def test_a_revision_is_named_by_secret_key_and_version() -> None:
    assert plans.source_version("source", "key", "42") == "source/key@42"


@pytest.mark.case("P2")
def test_reprs_contain_no_value_or_prefix() -> None:
    created = NewSecret(CreatedSecret(row("new", "abcd"), VALUE), Trigger.INITIAL)
    push = plans.Push(VALUE)
    text = repr((created, push, plans.Store(VALUE, Trigger.DRIFT), row("a", "abcd"), created.response))
    assert "abcd" not in text
    assert "stored-value" not in text
