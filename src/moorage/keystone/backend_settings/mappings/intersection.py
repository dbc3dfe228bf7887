"""Take the removals from an edit of mapping rules that also adds access, and apply them to the old rules."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from moorage.keystone.backend_settings.compare.edits import id_source
from moorage.keystone.backend_settings.compare.effects import RuleSet
from moorage.keystone.mapping.rules import keystone_rules, remote_entry
from moorage.keystone.types.federation import MappingRemote, MappingRule


def intersections(old: Sequence[MappingRule], new: Sequence[MappingRule]) -> Iterator[tuple[MappingRule, ...]]:
    """Yield the old rules with all removals, and then with only those in rules that give nothing but groups.

    A rule that no longer matches can uncover the user or the projects of another rule, but groups only add up.
    """
    old_rules, new_rules = set(old), set(new)
    added = [(rule, grants_of(rule)) for rule in new if rule not in old_rules]
    edits = [(rule, [rule] if rule in new_rules else _possible_replacements(rule, added)) for rule in old]

    # Another provider may have other names for all values of a claim. That is ruled out once one of them keeps a grant.
    kept = (expected_values([rule]) & expected_values(replacements) for rule, replacements in edits if grants_of(rule))
    known_claims = {claim for values in kept for claim, _ in values}

    pairs = [(rule, _narrowed(rule, replacements, known_claims)) for rule, replacements in edits]
    rules = tuple(after for _, after in pairs if after)
    by_user = defaultdict(list)
    for rule in rules:
        by_user[_user(rule)].append(rule)

    if all(_keeps_users(before, after, by_user) for before, after in pairs):
        yield rules
    yield tuple(filter(None, (after if _gives_only_groups(before) else before for before, after in pairs)))


def expected_values(rules: Sequence[MappingRule] | None) -> set[tuple[str, str]]:
    """Return each value of an `anyOneOf`, after its claim."""
    return {(item.type, value) for rule in rules or () for item in rule.remote for value in item.any_one_of or ()}


def _narrowed(rule: MappingRule, replacements: Sequence[MappingRule], known_claims: set[str]) -> MappingRule | None:
    """Return the rule for the users whom its replacements still admit, or None if they are sure to admit none."""
    known = [entry for entry in rule.remote if entry.any_one_of and entry.type in known_claims]
    replacements = [item for item in replacements if all(_admitted(entry, [item]) for entry in known)]
    if not replacements:
        return None if known else rule

    entries = []
    for entry in rule.remote:
        common = _admitted(entry, replacements)
        entries.append(entry.model_copy(update={"any_one_of": common}) if common else entry)

    # An exclusion gives no value, so the placeholders keep their meaning. A pattern may suit only another provider.
    for entry in replacements[0].remote:
        is_shared = all(entry in item.remote for item in replacements)
        if entry.not_any_of and not entry.regex and is_shared and entry not in entries:
            entries.append(entry)

    return rule.model_copy(update={"remote": tuple(entries)})


def _admitted(entry: MappingRemote, rules: Sequence[MappingRule]) -> tuple[str, ...]:
    return tuple(value for value in entry.any_one_of or () if any(_admits(rule, entry, value) for rule in rules))


def _admits(rule: MappingRule, entry: MappingRemote, value: str) -> bool:
    """Whether the rule may admit this value of the entry's claim.

    A rule without a comparable list may admit any value.
    """
    alike = (item for item in rule.remote if (item.type, bool(item.regex)) == (entry.type, bool(entry.regex)))
    listed = {name for item in alike for name in item.any_one_of or ()}
    return value in listed or not listed


def _possible_replacements(old: MappingRule, added: Sequence[tuple[MappingRule, set[str]]]) -> list[MappingRule]:
    """Select from the added rules, each of which comes with its grants. A placeholder may stand for any name."""
    old_grants = grants_of(old)
    if not old_grants:
        return [rule for rule, _ in added if _user(rule)]
    if _has_placeholder(old_grants):
        return [rule for rule, _ in added]

    return [
        rule
        for rule, grants in added
        if not grants.isdisjoint(old_grants) or _has_placeholder(grants) or rule.remote == old.remote
    ]


def _has_placeholder(names: set[str]) -> bool:
    return "{" in "".join(names)


def _keeps_users(before: MappingRule, after: MappingRule | None, by_user: Mapping[str, list[MappingRule]]) -> bool:
    """Whether nobody who stops matching this rule gets another user ID from the remaining rules."""
    user = _user(before)
    others = [rule for source, rules in by_user.items() if source != user for rule in rules] if user else []
    if not others:
        return True
    if after is None:
        return False

    # The other rules must match only users who pass the new conditions.
    conditions = [remote_entry(entry) for entry in after.remote if entry not in before.remote]
    matched = ({"remote": [remote_entry(entry) for entry in rule.remote]} for rule in others)
    narrowed = RuleSet([{"remote": conditions}])
    return not conditions or all(narrowed.covers(RuleSet([rule])) for rule in matched)


def _user(rule: MappingRule) -> str:
    return id_source(keystone_rules([rule])[0])


def grants_of(rule: MappingRule) -> set[str]:
    """Return the names of the groups and projects that a rule gives."""
    names = []
    for item in rule.local:
        names += [item.group and (item.group.name or item.group.id), item.groups, item.group_ids, item.projects_json]
        names += [project.name for project in item.projects or ()]
    return {name for name in names if name}


def _gives_only_groups(rule: MappingRule) -> bool:
    return not any(item.user or item.projects is not None or item.projects_json for item in rule.local)
