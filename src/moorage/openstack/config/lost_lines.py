"""Keep the policy rules, options and NetworkPolicy that an edit has lost, because the defaults may admit more.

Only those lines are kept, so the rest of the edit is rolled out, including any removal of access.
"""

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.edits import Edit, HeldChange, revision_of
from moorage.core.holds import unless_forced
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.core.spelling import did_you_mean
from moorage.openstack.types import NetworkPolicy, PolicyOverrides
from moorage.render.ini import read_ini
from moorage.schema.model import Resource
from moorage.schema.status import HeldChangeStatus

from . import policy
from .options import Sections, normalized
from .oslo import POLICY_FILE, SHADOWING_FILE
from .restrictions import restriction_of

_MAX_LISTED: Final = 10
_CAUSE: Final = "UnsafeEdit"
_OPTION_PATH: Final = re.compile(r"spec\.(?:extraOptions|extraConfig\[(?P<section>[^]]*)\])\[(?P<key>.*)\]")
_RULE_PATH: Final = re.compile(r"spec\.policyOverrides\.rules\[(?P<name>.*)\]")


@dataclass(frozen=True, slots=True)
class Lines:
    """The options and policy rules of one version of a service.

    Args:
        inline: the names of the rules that take precedence over those of a ConfigMap.
    """

    options: Sections = field(default_factory=dict, repr=False)
    rules: Mapping[str, str] = field(default_factory=dict)
    inline: frozenset[str] = frozenset()

    @classmethod
    def mounted(cls, files: Mapping[str, str], config_file: str) -> Lines:
        rules = policy.rendered_rules({POLICY_FILE: files.get(POLICY_FILE, "").encode()})
        return cls(read_ini(files.get(config_file, "")), rules, frozenset(json.loads(files.get(SHADOWING_FILE, "[]"))))

    @classmethod
    def recorded(cls, held: HeldChangeStatus | None) -> Lines:
        """Return the lines that a hold keeps, for use when the files in effect are lost.

        The options of a CinderBackend are in the section "".
        """
        options: dict[str, dict[str, str]] = {}
        rules = {}

        for path, value in ((held.in_effect if held else None) or {}).items():
            if option := _OPTION_PATH.fullmatch(path):
                options.setdefault(option["section"] or "", {})[option["key"]] = value
            elif rule := _RULE_PATH.fullmatch(path):
                rules[rule["name"]] = value
        return cls(options, rules, frozenset(rules))

    @classmethod
    def declared(
        cls, options: Sections, overrides: PolicyOverrides | None, rules: Mapping[str, str] | None = None
    ) -> Lines:
        """`rules` includes those of the ConfigMap, if it has been read."""
        inline = (overrides.rules_ if overrides else None) or {}
        return cls(options, inline if rules is None else rules, frozenset(inline))


@dataclass(frozen=True, slots=True)
class Kept:
    """The running lines that stay in effect, and the edits that would change them."""

    options: Sections = field(default_factory=dict, repr=False)
    rules: Mapping[str, str] = field(default_factory=dict)
    edits: tuple[Edit, ...] = ()

    def __add__(self, other: Kept) -> Kept:
        return Kept(other.with_options(self.options), {**self.rules, **other.rules}, self.edits + other.edits)

    def unless_forced(self, annotations: Mapping[str, str]) -> Kept:
        return Kept() if self.edits and not unless_forced(self.held("The service"), annotations) else self

    def with_options(self, declared: Sections | None) -> dict[str, dict[str, str]]:
        merged = normalized(declared or {})
        return merged | {name: {**merged.get(name, {}), **options} for name, options in self.options.items()}

    def spec_fields(self, config: Sections | None, overrides: PolicyOverrides | None) -> dict[str, object]:
        """Return the fields of a spec that differ once it has the kept lines."""
        fields: dict[str, object] = {"extra_config": self.with_options(config)} if self.options else {}
        if self.rules:
            overrides = overrides or PolicyOverrides()
            rules = {**(overrides.rules_ or {}), **self.rules}
            fields["policy_overrides"] = overrides.model_copy(update={"rules_": rules})
        return fields

    def held(self, service: str) -> HeldChange | None:
        if not self.edits:
            return None

        listed = join_limited(self.edits, _MAX_LISTED, ". ", before_rest=". ")
        message = f"{service} keeps the previous values of these settings. {listed}"

        # The edit of a key shows no value, and so it is not recorded.
        values = {*self.rules.values(), *(value for options in self.options.values() for value in options.values())}
        in_effect = {edit.path: edit.before for edit in self.edits if edit.before in values and not edit.after}
        return HeldChange(_CAUSE, revision_of(self.edits), message, tuple(edit.path for edit in self.edits), in_effect)


def lost_lines(kind: str, running: Lines, declared: Lines) -> Kept:
    """Find the lines that `declared` omits. A value that it states is never lost, even if it admits more."""
    return sum((*lost_options(running.options, declared.options), *_lost_rules(kind, running, declared)), Kept())


def lost_network_policy(
    service: Resource, declared: NetworkPolicy | None, live: JsonObject | None
) -> HeldChange | None:
    """Hold the removal of a service's own NetworkPolicy, after which every pod could connect to it."""
    if declared is not None or live is None:
        return None

    revision = f"network-{json_digest([live['metadata']['uid']])[:8]}"
    message = "the NetworkPolicy stays as it is, because the edit omits spec.networkPolicy. Restore those lines"
    return unless_forced(HeldChange(_CAUSE, revision, message, ("spec.networkPolicy",)), service.metadata.annotations)


def lost_options(
    running: Sections, declared: Sections, path: str = "spec.extraConfig[{section}][{key}]"
) -> Iterator[Kept]:
    """Yield each omitted option that restricts something. `path` is the template of its field's path."""
    stated = normalized(declared)

    for section, options in normalized(running).items():
        for key, value in sorted(options.items()):
            restriction = None if key in stated.get(section, ()) else restriction_of(section, key, value)
            if restriction is None:
                continue

            effect = "the default may lift a restriction or hide data. Restore the line"
            if restriction.default is not None:
                effect += f', or write {key}: "{restriction.default}"'
            yield Kept({section: {key: value}}, edits=(Edit(path.format(section=section, key=key), value, "", effect),))


def _lost_rules(kind: str, running: Lines, declared: Lines) -> Iterator[Kept]:
    added = declared.rules.keys() - running.rules.keys()

    for name, rule in sorted(running.rules.items()):
        if name in declared.rules:
            is_uncovered = name in running.inline - declared.inline and declared.rules[name] != rule
            if not is_uncovered:
                continue
        elif not _has_effect(kind, name, declared.rules, added):
            continue

        if not policy.allows_everyone(rule):
            effect = "the rule that applies instead may allow more. Restore the line, or write the rule that you want"
            yield Kept(rules={name: rule}, edits=(Edit(f"spec.policyOverrides.rules[{name}]", rule, "", effect),))


def _has_effect(kind: str, name: str, remaining: Mapping[str, str], added: set[str]) -> bool:
    """Whether the service may read a removed rule. It reads neither an unused helper nor a name that was misspelt."""
    if name in policy.known_names(kind) or name in policy.referenced_names(remaining):
        return True
    return ":" in name and not did_you_mean(name, added)
