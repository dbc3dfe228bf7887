"""Pair edited mapping rules with those that they replace, and warn about or undo single edits."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from difflib import get_close_matches
from functools import lru_cache
from typing import NamedTuple

from moorage.core.edits import Edit
from moorage.keystone.backend_settings.compare.effects import Effect, claim_of, of_rules
from moorage.keystone.mapping.rules import LISTS, keystone_rules
from moorage.keystone.types.federation import MappingRemote, MappingRule
from moorage.schema.review import Remark

from .intersection import grants_of


class RuleEdit(NamedTuple):
    """An added rule replaces no rule, and a merged one replaces several."""

    position: int
    rule: MappingRule
    replaced: Sequence[MappingRule]


class Wording:
    """The words of a rule. Each repetition of a word counts, so that comparing two rules is one set operation."""

    def __init__(self, rule: MappingRule) -> None:
        counts = Counter(rule.model_dump_json(exclude_none=True).split('"'))
        self._words = {f"{number} {word}" for word, count in counts.items() for number in range(count)}

    def likeness(self, other: Wording) -> float:
        return len(self._words & other._words) / (len(self._words) + len(other._words))


def changed_rules(
    accepted: Sequence[MappingRule], declared: Sequence[MappingRule]
) -> tuple[list[MappingRule], dict[int, MappingRule]]:
    """Return the removed rules, and the added ones by their positions."""
    if accepted == declared:
        return [], {}

    old, new = set(accepted), set(declared)
    removed = [rule for rule in accepted if rule not in new]
    return removed, {position: rule for position, rule in enumerate(declared) if rule not in old}


def rule_edits(accepted: Sequence[MappingRule], declared: Sequence[MappingRule]) -> Sequence[RuleEdit]:
    """Pair each added rule with the removed ones that it probably replaces."""
    return _paired(tuple(accepted), tuple(declared)) if accepted != declared else ()


@lru_cache(maxsize=4)
def _paired(accepted: tuple[MappingRule, ...], declared: tuple[MappingRule, ...]) -> Sequence[RuleEdit]:
    """Rules have no names, so this takes the most similar one, and those that grant the same.

    That compares all pairs of edited rules, and one reconcile needs the result many times.
    """
    removed, added = changed_rules(accepted, declared)
    if not removed:
        return [RuleEdit(position, rule, []) for position, rule in added.items()]

    wordings = {Wording(rule): rule for rule in removed}
    by_local = defaultdict(list)
    for rule in removed:
        by_local[rule.local].append(rule)

    edits = []
    for position, rule in added.items():
        closest = wordings[max(wordings, key=Wording(rule).likeness)]
        alike = by_local[closest.local]
        with_same_conditions = [item for item in alike if _narrowed(item, rule) == item]
        edits.append(RuleEdit(position, rule, with_same_conditions or alike))

    return edits


def rule_edit_warnings(accepted: Sequence[MappingRule], declared: Sequence[MappingRule]) -> Iterator[str]:
    """Warn about a condition that may be misspelt, because only a login shows which claims a person has.

    An edit that only adds values, or only removes access, says what it means. One that names other users in place
    of the previous ones is a remark.
    """
    for position, rule, replaced in rule_edits(accepted, declared):
        effects = of_rules(keystone_rules(replaced), keystone_rules([rule]))
        if not replaced or Effect.WIDENS_ACCESS not in effects:
            continue

        path = f"spec.mappings[{position}].remote"
        before = set().union(*map(_conditions, replaced))
        lost, added = (", ".join(sorted(items)) for items in (before - _conditions(rule), _conditions(rule) - before))

        # A rule without conditions may take a name from quite another claim on purpose.
        is_near_miss = bool(get_close_matches(added, [lost], cutoff=0.8))
        if lost and added and (is_near_miss or _restrictions(rule)):
            text = str(Edit(path, lost, added, "other users may match this rule; try it with `moorage mapping test`"))
            yield Remark(text) if all(_admits_only_named(rule, old) for old in replaced) else text
        elif _restrictions(rule) < min(map(_restrictions, replaced)) and _grants_other(rule, replaced):
            yield f"{path}: has fewer conditions than the rule that it replaces, so it gives its access to more users"


def _admits_only_named(rule: MappingRule, old: MappingRule) -> bool:
    """Whether the rule keeps every condition of the old one, apart from the literal values that it admits.

    Whoever gains access is then named in the rule. Another claim, pattern or exclusion may admit anyone.
    """
    return Counter(map(_without_names, old.remote)) <= Counter(map(_without_names, rule.remote))


def _without_names(entry: MappingRemote) -> MappingRemote:
    names = {name: ("",) for name in ("any_one_of", "whitelist") if getattr(entry, name) and not entry.regex}
    return entry.model_copy(update=names)


def _grants_other(rule: MappingRule, replaced: Sequence[MappingRule]) -> bool:
    """Whether the rule counts as a new one. Otherwise a lost condition is held back, which has its own warning."""
    return bool(grants_of(rule)) and all(grants_of(rule).isdisjoint(grants_of(old)) for old in replaced)


def _conditions(rule: MappingRule) -> set[str]:
    """Return the claims that a rule reads, and the values that it compares them with."""
    (wire,) = keystone_rules([rule])

    conditions = set()
    for entry in wire["remote"]:
        claim = claim_of(entry["type"])
        relation = "matching" if entry.get("regex") else "="
        values = [value for name in LISTS for value in entry.get(name) or ()]
        conditions |= {claim, *(f"{claim} {relation} {value!r}" for value in values)}

    return conditions


def _restrictions(rule: MappingRule) -> int:
    (wire,) = keystone_rules([rule])
    return sum(name in entry for entry in wire["remote"] for name in LISTS)


def without_edits(
    declared: Sequence[MappingRule], edits: Sequence[RuleEdit], held: Collection[int]
) -> tuple[MappingRule, ...]:
    """Restore the previous rules at the `held` positions, for the users whom the new conditions still admit."""
    # Only the last matching rule's projects apply, so a held rule may be meant to restrict an earlier one.
    last_with_projects = max((position for position in held if _sets_projects(declared[position])), default=0)

    slots = [[rule] for rule in declared]
    for edit in edits:
        if edit.position in held or (edit.position < last_with_projects and _widens_projects(edit)):
            slots[edit.position] = [_narrowed(rule, edit.rule) for rule in edit.replaced]

    return tuple(rule for slot in slots for rule in slot)


def _narrowed(previous: MappingRule, declared: MappingRule) -> MappingRule:
    """Add the declared rule's `any_one_of` and `not_any_of` conditions to the previous rule.

    These conditions give no value, so the placeholders keep their meaning.
    """
    conditions = (item for item in declared.remote if item.any_one_of or item.not_any_of)
    added = [item for item in conditions if item not in previous.remote]
    return previous.model_copy(update={"remote": (*previous.remote, *added)})


def _sets_projects(rule: MappingRule) -> bool:
    return any(local.projects is not None or local.projects_json for local in rule.local)


def _widens_projects(edit: RuleEdit) -> bool:
    effects = of_rules(keystone_rules(edit.replaced), keystone_rules([edit.rule]))
    return _sets_projects(edit.rule) and Effect.WIDENS_ACCESS in effects
