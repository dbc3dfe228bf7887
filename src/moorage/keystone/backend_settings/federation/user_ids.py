"""Refuse a login whose user ID would be built from an empty claim.

Keystone takes the user's name in place of an empty ID, so a user who is named like another's ID gets that account.
"""

import re
from collections.abc import Sequence
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import MappingRemote, MappingRule

_PLACEHOLDER: Final = re.compile(r"\{\{|\}\}|\{(\d{1,4})\}")
SUBJECT: Final = ("HTTP_OIDC_SUB", "OIDC-sub")


def with_id_conditions(spec: Spec, rules: Sequence[JsonObject]) -> list[JsonObject]:
    """Add the missing conditions to `rules`, which are `spec.mappings` in Keystone's format."""
    block = spec.oidc or spec.saml
    if block is None or block.empty_user_id == "Allow":
        return list(rules)

    return [
        {**rule, "remote": [*rule["remote"], *({"type": claim, "not_any_of": [""]} for claim in claims)]}
        for rule, claims in zip(rules, _unchecked_claims(spec), strict=True)
    ]


def may_be_empty(spec: Spec) -> bool:
    """Whether the rules, as they are written, admit a user whose ID claim is empty."""
    return any(_unchecked_claims(spec))


def claims_without_own_condition(spec: Spec) -> list[set[str]]:
    """Return, for each rule, the claims that need no condition against empty values, because `emptyUserID` decides."""
    return [{*claims, *_never_empty(spec)} for claims in _unchecked_claims(spec)]


def _never_empty(spec: Spec) -> tuple[str, ...]:
    return SUBJECT if spec.oidc and spec.oidc.requires_sub else ()


def _unchecked_claims(spec: Spec) -> list[list[str]]:
    """Return, for each rule, the ID claims that it accepts empty."""
    rules = spec.mappings or ()
    of_rules = [_id_claims(rule) for rule in rules]
    of_users = [claims for claims in of_rules if claims is not None]

    # If only a rule without a user matches, Keystone takes REMOTE_USER, which a cloud's own Apache sets.
    shared = set.intersection(*of_users) if of_users and spec.keystone_ref.is_external else set()

    unchecked = []
    for rule, claims in zip(rules, of_rules, strict=True):
        checked = {remote.type for remote in rule.remote if _refuses_empty(remote)}.union(_never_empty(spec))
        unchecked.append(sorted((shared if claims is None else claims) - checked))
    return unchecked


def _id_claims(rule: MappingRule) -> set[str] | None:
    """Return the claims that the ID of a rule's user is built from, or None if it maps no user."""
    user = next((local.user for local in rule.local if local.user), None)
    if user is None:
        return None

    # Without an ID, the name is the ID. Keystone never uses an empty name, but it would use "@corp" for "{0}@corp".
    name = user.name or ""
    template = user.id or ("" if _PLACEHOLDER.fullmatch(name) else name)

    used = {int(index) for index in _PLACEHOLDER.findall(template) if index}
    sources = [remote.type for remote in rule.remote if not (remote.any_one_of or remote.not_any_of)]
    return {claim for index, claim in enumerate(sources) if index in used}


def _refuses_empty(remote: MappingRemote) -> bool:
    if remote.regex:
        return False
    return "" not in remote.any_one_of if remote.any_one_of else "" in (remote.not_any_of or ())
