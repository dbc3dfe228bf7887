"""Replace REMOTE_USER in mapping rules with what mod_auth_openidc builds it from, so that users keep their names."""

import re
from collections.abc import Sequence
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.keystone.mapping.rules import LISTS, value_entries

from .oidc_settings import INTROSPECTION, JWKS, OidcConfig

_REMOTE_USER: Final = "REMOTE_USER"
_PLAIN_CLAIM: Final = re.compile(r"(\w+)(@?)", re.ASCII)
"""Further arguments of the directive are a pattern, which a rule cannot apply."""


def without_remote_user(
    rules: Sequence[JsonObject], config: OidcConfig, issuer: str | None, provider: str
) -> list[JsonObject]:
    """Rewrite the rules if Apache's files show REMOTE_USER's value. An entry with a condition is left alone."""
    settings = config.settings(issuer, provider) if issuer and config.directives else None
    if settings is None or issuer is None:
        return list(rules)

    directive = settings.literal("OIDCRemoteUserClaim")
    accepts_tokens = settings.get(JWKS) or settings.get(INTROSPECTION)
    is_same_for_tokens = directive == settings.literal("OIDCOAuthRemoteUserClaim") and not directive.endswith("@")
    found = _PLAIN_CLAIM.fullmatch(directive)
    if found is None or (accepts_tokens and not is_same_for_tokens):
        return list(rules)

    suffix = f"@{issuer.removeprefix('https://')}" if found[2] else ""
    return [_rewritten(rule, f"OIDC-{found[1]}", suffix) for rule in rules]


def _rewritten(rule: JsonObject, claim: str, suffix: str) -> JsonObject:
    def is_replaced(entry: JsonObject) -> bool:
        return entry["type"] == _REMOTE_USER and entry.keys().isdisjoint(LISTS)

    placeholders = {f"{{{index}}}" for index, entry in enumerate(value_entries(rule)) if is_replaced(entry)}
    remote = [entry | {"type": claim} if is_replaced(entry) else entry for entry in rule["remote"]]
    return rule | {"remote": remote, "local": _with_suffix(rule["local"], placeholders, suffix)}


def _with_suffix(value: Any, placeholders: set[str], suffix: str) -> Any:
    match value:
        case str():
            return re.sub(r"\{\{|\{\d+\}", lambda found: found[0] + (suffix if found[0] in placeholders else ""), value)
        case list():
            return [_with_suffix(item, placeholders, suffix) for item in value]
        case dict():
            return {name: _with_suffix(item, placeholders, suffix) for name, item in value.items()}
    return value
