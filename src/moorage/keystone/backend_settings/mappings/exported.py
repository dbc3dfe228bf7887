"""The mapping that a deployment tool installs for a backend. The export writes it, and the controller expects it."""

from collections.abc import Sequence
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.compare.effects import are_equivalent
from moorage.keystone.backend_settings.federation import native_claims
from moorage.keystone.backend_settings.federation.desired import declared_rules, declared_schema, rules_of
from moorage.keystone.mapping.rules import version_for
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import MappingRule

NOBODY: Final[list[JsonObject]] = [
    {
        "local": [{"user": {"name": "nobody"}}],
        "remote": [{"type": "moorage-admits-nobody", "any_one_of": ["true"]}],
    }
]
"""Keystone refuses an empty mapping. No header or claim arrives under this name."""


def exported_rules(spec: Spec) -> list[JsonObject]:
    """Build the mapping rules to export to a deployment tool.

    The tool's Apache accepts a bearer token of any audience, so the rules require the declared ones.
    """
    checks: list[JsonObject] = []
    if spec.oidc and spec.oidc.accepts_bearer_tokens:
        checks.append({"type": native_claims.AUDIENCE, "any_one_of": list(spec.oidc.audiences)})

    return [rule | {"remote": [*rule["remote"], *checks]} for rule in rules_of(spec)] or NOBODY


def without_export_checks(rules: Sequence[MappingRule]) -> list[MappingRule]:
    """Recover the declared rules from exported ones. The added conditions start with the last one on the issuer."""
    declared = []
    for rule in rules:
        issuers = [index for index, entry in enumerate(rule.remote) if entry.type == native_claims.ISSUER]
        declared.append(rule.model_copy(update={"remote": rule.remote[: max(issuers, default=len(rule.remote))]}))
    return declared


def required_version(spec: Spec) -> str:
    """Return the schema version that the mapping needs, or "" if any will do."""
    return version_for(rules_of(spec), declared_schema(spec))


def has_declared_effect(rules: Sequence[JsonObject], spec: Spec) -> bool:
    """Whether `rules` have the same effect as the backend's exported rules.

    Rules from before the first export lack the condition on the issuer, which Keystone checks too.
    """
    if are_equivalent(rules, exported_rules(spec)):
        return True

    needs_audience = spec.oidc is not None and spec.oidc.accepts_bearer_tokens
    return not needs_audience and are_equivalent(rules, declared_rules(spec))
