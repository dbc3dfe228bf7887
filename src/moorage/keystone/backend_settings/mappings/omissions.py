"""Find the restrictions and user names that an edit of mapping rules omits, and put them back.

A provider's users cannot be sampled, so only the rules show that a line may have been lost. A deleted rule and a new
one are never omissions, and neither is a restriction that another one replaces.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from itertools import pairwise
from operator import itemgetter
from typing import Final, NamedTuple

from moorage.core.digest import json_digest
from moorage.core.edits import Edit
from moorage.core.listing import join_limited
from moorage.keystone.backend_settings.compare.edits import mapped_user
from moorage.keystone.backend_settings.compare.effects import RuleSet, claim_of
from moorage.keystone.backend_settings.federation.native_claims import remote_id_key
from moorage.keystone.backend_settings.federation.user_ids import claims_without_own_condition
from moorage.keystone.mapping.rules import LISTS, keystone_rules
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import MappingLocal, MappingRemote, MappingRule, MappingUser

from .intersection import grants_of
from .rule_edits import Wording, changed_rules

_PRESENCE: Final = ""
"""The kind of an entry without a list, which only requires its claim."""
_REPLACED_BY: Final = {
    "any_one_of": ("any_one_of",),
    "not_any_of": ("not_any_of", "any_one_of"),
    "whitelist": ("whitelist", "blacklist"),
    "blacklist": ("blacklist", "whitelist"),
    _PRESENCE: (_PRESENCE, *LISTS),
}
"""The kinds of new entry that can take the place of each kind. An exclusion admits all others, so it replaces less."""
_ADMITS_ALL: Final = {
    "any_one_of": 'regex: true and anyOneOf: ["^.*$"]',
    "not_any_of": 'notAnyOf: [""]',
    "whitelist": 'regex: true and whitelist: ["^.*$"]',
    "blacklist": "blacklist: []",
}
_EXCLUSIONS: Final = ("not_any_of", "blacklist")
_PATTERN_SYNTAX: Final = re.compile(r"[\^$*+?\[(|\\]")
_WIDENS: Final = "this rule then gives its access to more users"
_SHOWN: Final = 5


class Omission(NamedTuple):
    """One omitted part of a rule. `key` identifies it without the rule's position, which other edits can change."""

    edit: Edit
    key: str


class Comparison(NamedTuple):
    """The omissions of an edit, and the declared rules with the omitted parts put back."""

    omissions: list[Omission]
    restored: tuple[MappingRule, ...]


def compare_rules(accepted: Sequence[MappingRule], spec: Spec, replaced: Collection[str] = ()) -> Comparison:
    """Compare each edited rule of the spec with the accepted one that it continues.

    `replaced` has the keys of omissions to ignore, because an earlier edit has stated their replacements.
    """
    declared = spec.mappings or ()
    predecessors = _predecessors(accepted, declared)
    if not predecessors:
        return Comparison([], declared)

    omissions = []
    restored = list(declared)
    in_effect = RuleSet(keystone_rules(accepted))
    has_user = any(map(_user_of, declared))
    unchecked_claims = claims_without_own_condition(spec)

    for position, old in sorted(predecessors.items()):
        path = f"spec.mappings[{position}]"
        new = declared[position]

        lost = {
            entry: edit
            for entry, edit in _lost_restrictions(f"{path}.remote", old, new)
            if not _is_enforced_anyway(entry, spec, unchecked_claims[position]) and _key(old, entry) not in replaced
        }
        with_entries = _with_entries(old, new, lost)
        if _changes_access(in_effect, with_entries, new):
            omissions += [Omission(edit, _key(old, entry)) for entry, edit in lost.items()]
            restored[position] = with_entries

        user = _user_of(old)
        if user and (edit := _lost_user(f"{path}.local", user, new, has_user=has_user)):
            omissions.append(Omission(edit, _key(old, user)))
            restored[position] = _with_user(restored[position], user)

    return Comparison(omissions, tuple(restored))


def _is_enforced_anyway(entry: MappingRemote, spec: Spec, unchecked_claims: set[str]) -> bool:
    """Whether the entry only repeats the check of the issuer, or of an empty user ID."""
    refuses_empty_id = entry.not_any_of == ("",) and entry.type in unchecked_claims
    return refuses_empty_id or entry.type == remote_id_key(spec)


def _key(rule: MappingRule, part: MappingRemote | MappingUser) -> str:
    return json_digest([item.to_wire() for item in (*rule.local, part)])


# --- pairing rules


def _predecessors(accepted: Sequence[MappingRule], declared: Sequence[MappingRule]) -> dict[int, MappingRule]:
    """Return the rule that each edited rule continues, by the position of the edited one.

    Rules have no names, so the most similar ones are paired first, and each is paired only once.
    """
    removed, added = changed_rules(accepted, declared)
    old_rules = [_Traits.of(rule) for rule in dict.fromkeys(removed)]
    new_rules = {position: _Traits.of(rule) for position, rule in added.items()}

    candidates = [
        (old.likeness(new), number, position)
        for number, old in enumerate(old_rules)
        for position, new in new_rules.items()
        if new.continues(old)
    ]

    pairs: dict[int, MappingRule] = {}
    paired = set()
    for _, number, position in sorted(candidates, key=itemgetter(0), reverse=True):
        if position not in pairs and number not in paired:
            pairs[position] = old_rules[number].rule
            paired.add(number)
    return pairs


class _Traits(NamedTuple):
    """What pairing compares, derived only once for each rule."""

    rule: MappingRule
    grants: set[str]
    has_user: bool
    wording: Wording

    @classmethod
    def of(cls, rule: MappingRule) -> _Traits:
        return cls(rule, grants_of(rule), bool(_user_of(rule)), Wording(rule))

    def continues(self, old: _Traits) -> bool:
        """Whether this rule gives something that the old one gave. Other groups or projects make it a new rule."""
        if old.grants and self.grants:
            return not old.grants.isdisjoint(self.grants)

        # A new rule with neither a user nor a grant is what the lost `user` line of a rule leaves behind.
        return old.has_user and (self.has_user or not self.grants)

    def likeness(self, other: _Traits) -> tuple[bool, float]:
        return not self.grants.isdisjoint(other.grants), self.wording.likeness(other.wording)


# --- remote entries


def _lost_restrictions(path: str, old: MappingRule, new: MappingRule) -> Iterator[tuple[MappingRemote, Edit]]:
    """Yield each entry of the old rule that the new one omits or weakens by an omission."""
    added = [entry for entry in _stated_entries(old, new) if entry not in old.remote]
    removed = [entry for entry in old.remote if entry not in new.remote]

    # An entry that was edited in place is matched first, so that it is not taken for another's replacement.
    for entry in list(removed):
        if edited := next((item for item in added if _is_same_list(entry, item)), None):
            removed.remove(entry)
            added.remove(edited)
            if edit := _weakened(path, entry, edited, states_values=not _values_in(new) <= _values_in(old)):
                yield entry, edit

    for entry in sorted(removed, key=lambda item: _kind(item) == _PRESENCE):
        if replacement := next((item for item in added if _kind(item) in _REPLACED_BY[_kind(entry)]), None):
            added.remove(replacement)
        elif not _is_unused_source(entry, old, new):
            yield entry, _removed(path, entry)


def _stated_entries(old: MappingRule, new: MappingRule) -> list[MappingRemote]:
    """Leave out the entries that a lost `type` line forms, by joining its list to the entry above it."""
    joined = [
        entry.model_copy(update={"type": above.type})
        for above, entry in pairwise(old.remote)
        if above not in new.remote
    ]
    return [entry for entry in new.remote if entry in old.remote or entry not in joined]


def _kind(entry: MappingRemote) -> str:
    return next((name for name in LISTS if getattr(entry, name)), _PRESENCE)


def _values(entry: MappingRemote) -> tuple[str, ...]:
    return tuple(value for name in LISTS for value in getattr(entry, name) or ())


def _values_in(rule: MappingRule) -> set[tuple[str, str]]:
    return {(_kind(entry), value) for entry in rule.remote for value in _values(entry)}


def _is_source(entry: MappingRemote) -> bool:
    return not (entry.any_one_of or entry.not_any_of)


def _is_same_list(old: MappingRemote, new: MappingRemote) -> bool:
    """Whether the new entry states the same list for the same claim, even if it is empty."""
    kind = _kind(old)
    states_list = kind != _PRESENCE and getattr(new, kind) is not None
    return claim_of(old.type) == claim_of(new.type) and states_list


def _weakened(path: str, old: MappingRemote, new: MappingRemote, *, states_values: bool) -> Edit | None:
    """Describe a lost `regex`, a last allowed value, or values that an exclusion loses while the rule gains none."""
    is_exclusion = _kind(old) in _EXCLUSIONS
    if not _values(new):
        return None if is_exclusion else _removed(path, old)

    kept = set(_values(old)) & set(_values(new))
    needs_regex = any(is_exclusion or _PATTERN_SYNTAX.search(value) for value in kept)
    if old.regex and new.regex is None and needs_regex:
        effect = "its patterns become plain text, so other users match this rule. If you mean that, write regex: false"
        return Edit(path, f"{old.type} with regex", "the same without regex", effect)

    dropped = [value for value in _values(old) if value not in kept]
    if is_exclusion and dropped and not states_values:
        return Edit(path, _described(old), f"the same without {join_limited([*map(repr, dropped)], _SHOWN)}", _WIDENS)
    return None


def _is_unused_source(entry: MappingRemote, old: MappingRule, new: MappingRule) -> bool:
    """Whether the entry only filled a placeholder, and was removed together with the text that used it."""
    if not _is_source(entry) or old.local == new.local:
        return False

    placeholder = f"{{{[*filter(_is_source, old.remote)].index(entry)}}}"
    was_used = any(placeholder in local.model_dump_json() for local in old.local)
    is_still_read = any(item.type == entry.type for item in filter(_is_source, new.remote))
    return was_used and not is_still_read


def _removed(path: str, entry: MappingRemote) -> Edit:
    line = _ADMITS_ALL.get(_kind(entry))
    return Edit(path, _described(entry), "", f"{_WIDENS}. If you mean that, write {line}" if line else _WIDENS)


def _described(entry: MappingRemote) -> str:
    if _kind(entry) == _PRESENCE:
        return f"requiring {entry.type}"
    return f"{entry.type} {entry.alias_of(_kind(entry))} {join_limited([*map(repr, _values(entry))], _SHOWN)}"


def _with_entries(old: MappingRule, new: MappingRule, lost: Collection[MappingRemote]) -> MappingRule:
    """Put the lost entries back at their positions, in place of what is left of them."""
    entries = _stated_entries(old, new)
    for entry in sorted(lost, key=old.remote.index):
        edited = (item for item in entries if item.type == entry.type and item not in old.remote)
        if remainder := next((item for item in edited if _kind(item) in (_kind(entry), _PRESENCE)), None):
            entries[entries.index(remainder)] = entry
        else:
            entries.insert(old.remote.index(entry), entry)

    return new.model_copy(update={"remote": tuple(entries)})


def _changes_access(in_effect: RuleSet, restored: MappingRule, new: MappingRule) -> bool:
    """Whether the omission matters. It does not if other conditions imply the lost one, or other rules give as much."""
    edited = RuleSet(keystone_rules([new]))
    return not (RuleSet(keystone_rules([restored])).covers(edited) or in_effect.covers(edited))


# --- the user


def _user_of(rule: MappingRule) -> MappingUser | None:
    user = mapped_user(keystone_rules([rule])[0])
    return MappingUser.model_validate(user) if user else None


def _lost_user(path: str, old: MappingUser, new: MappingRule, *, has_user: bool) -> Edit | None:
    """Describe a lost name, or the loss of the only user. Keystone then takes Apache's REMOTE_USER instead."""
    if not has_user:
        effect = "users get new accounts that are named by the web server, without their roles and resources"
        return Edit(f"{path}.user", "a mapped user", "", effect)

    user = _user_of(new)
    if user and user.id and old.name and not user.name and user.type != "local":
        effect = f'users are renamed at their next login. To name them by their IDs, write name: "{user.id}"'
        return Edit(f"{path}.user.name", old.name, "", effect)
    return None


def _with_user(rule: MappingRule, old: MappingUser) -> MappingRule:
    entries = list(rule.local)
    for index, entry in enumerate(entries):
        if entry.user:
            entries[index] = entry.model_copy(update={"user": entry.user.model_copy(update={"name": old.name})})
            break
    else:
        entries.append(MappingLocal.model_validate({"user": old}))

    return rule.model_copy(update={"local": tuple(entries)})
