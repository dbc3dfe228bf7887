"""Check a service's policy overrides with oslo.policy, the parser that will read them.

A service starts with a rule that it cannot parse, and refuses everyone that operation. It ignores a rule with an
unknown name. Stored manifests may have either, so both are warnings.
"""

import json
import logging
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache, lru_cache
from importlib.resources import files
from typing import Final

import yaml

from moorage.core.meta import JsonObject, Key, key_of, text_at, value_at
from moorage.core.spelling import did_you_mean
from moorage.openstack.types import PolicyOverrides

from .oslo import POLICY_FILE, ConfigFault, policy_rules

INVALID_RULE: Final = "InvalidPolicyRule"
_CATALOGS: Final = {"Keystone": "moorage.keystone.service", "Cinder": "moorage.cinder"}
_NOBODY: Final = re.compile(r"(?<![^\s(])!(?![^\s)])")
"""The check `!`, which refuses everyone."""
_REFERENCE: Final = re.compile(r"(?<![^\s(])rule:([^\s)]+)")


def override_warnings(kind: str, overrides: PolicyOverrides | None) -> Iterator[str]:
    """Check the inline rules. Admission cannot read a ConfigMap, which may define or use further names."""
    if overrides is None:
        return

    # Admission refuses a blank name or rule.
    rules = {name: rule for name, rule in (overrides.rules_ or {}).items() if name.strip() and rule.strip()}
    for name, why in _faults(kind, rules, is_complete=overrides.config_map_ref is None):
        yield f"spec.policyOverrides.rules[{name}]: {why}"


def config_map_warnings(services: Sequence[JsonObject], others: Sequence[JsonObject]) -> Iterator[tuple[str, Key, str]]:
    """Check the rules of each service whose ConfigMap is among the manifests, and skip what admission reports."""
    config_maps = {key_of(obj): obj for obj in others if obj["kind"] == "ConfigMap"}

    for service in services:
        kind = service["kind"]
        name = text_at(service, "spec", "policyOverrides", "configMapRef", "name")
        config_map = config_maps.get(key_of(service)._replace(name=name))
        if kind not in _CATALOGS or config_map is None:
            continue

        overrides = PolicyOverrides.model_validate(value_at(service, "spec", "policyOverrides"))
        try:
            rules = policy_rules(overrides, config_map)
        except ConfigFault:
            why = f'ConfigMap "{name}" needs the key "{POLICY_FILE}", with a YAML mapping of rule names to rules'
            yield kind, key_of(service), f"spec.policyOverrides.configMapRef: {why}"
            continue

        inline = overrides.rules_ or {}
        reported = set(_faults(kind, inline, is_complete=False))
        for rule, why in _faults(kind, rules, is_complete=True):
            place = f"rules[{rule}]" if rule in inline else f'configMapRef: rule "{rule}"'
            if (rule, why) not in reported:
                yield kind, key_of(service), f"spec.policyOverrides.{place}: {why}"


def rendered_rules(config: Mapping[str, bytes]) -> Mapping[str, str]:
    """Return the rules in a service's configuration files, whether they are inline or from a ConfigMap."""
    return _loaded(config.get(POLICY_FILE, b""))


@lru_cache(maxsize=32)
def _loaded(text: bytes) -> Mapping[str, str]:
    return yaml.safe_load(text) or {}


def unparseable_message(rules: Mapping[str, str]) -> str:
    """Name the rules that cannot be parsed, or return ""."""
    names = ", ".join(json.dumps(name) for name in sorted(rules) if not can_parse(rules[name]))
    return names and f"spec.policyOverrides: the service cannot parse {names}, and so refuses everyone; correct it"


@lru_cache(maxsize=1024)
def can_parse(rule: str) -> bool:
    """Whether oslo.policy understands every part of a rule. It replaces any other part with `!`."""
    from oslo_policy.policy import RuleDefault  # slow to load

    parser_log = logging.getLogger("oslo_policy._parser")
    was_disabled, parser_log.disabled = parser_log.disabled, True
    try:
        check = RuleDefault("rule", _NOBODY.sub("@", rule)).check
        return not isinstance(check, str) and not _NOBODY.search(str(check))
    except RecursionError:
        return False
    finally:
        parser_log.disabled = was_disabled


def allows_everyone(rule: str) -> bool:
    return rule.strip() in ("", "@")


def referenced_names(rules: Mapping[str, str]) -> set[str]:
    return {name for rule in rules.values() for name in _REFERENCE.findall(rule)}


def _faults(kind: str, rules: Mapping[str, str], *, is_complete: bool) -> Iterator[tuple[str, str]]:
    """Yield the name of each faulty rule, with the effect and the fix. `is_complete` means that there are no others."""
    known = known_names(kind)
    referenced = referenced_names(rules)

    for name, rule in sorted(rules.items()):
        if not can_parse(rule):
            fix = "check its parentheses, and that `and` or `or` joins checks such as role:admin"
            yield name, f"{kind} cannot parse this rule, and so refuses everyone; {fix}"
        elif "@" in (part.strip("() ") for part in re.split(r"\s+or\s+", rule, flags=re.IGNORECASE)):
            yield name, '"@" allows every user of any project; require a role instead'

        # The name of an operation has a colon. Any other can be a rule that only other rules use.
        may_be_used = name in referenced or not (is_complete or ":" in name)
        if name not in known and not may_be_used:
            fix = did_you_mean(name, known) or "check its spelling"
            yield name, f"no supported {kind} release has this rule, so it has no effect; {fix}"

        undefined = set(_REFERENCE.findall(rule)) - known - rules.keys() if is_complete else ()
        for other in sorted(undefined):
            fix = did_you_mean(other, known | rules.keys()) or "define it"
            yield name, f"rule:{other} is not defined; {fix}"


@cache
def known_names(kind: str) -> frozenset[str]:
    """Return the names of a service's policy rules, including `default`.

    oslo.policy applies the rule `default` wherever one is missing.
    """
    names = json.loads(files(_CATALOGS[kind]).joinpath("policy_names.json").read_text(encoding="utf-8"))
    return frozenset({"default", *names})
