"""Tell the values that an LDAP edit states from those that it omits, and word the warnings and holds for both.

A stated value that locks users out is a removal of access. An omitted one may only be a lost line.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final

from moorage.core.invisible import escaped
from moorage.keystone.backend.settings.ldap.stored import effective_options
from moorage.keystone.backend.settings.ldap.variant import (
    ENABLED_DEFAULTS,
    ENABLED_PREFIX,
    OPTIONS,
    BindCredentials,
    section,
)
from moorage.keystone.types.backend import Spec
from moorage.openstack.scripts.access_loss import Loss

from .effects import Effect, of_option

ACCESS_REDUCED: Final = "AccessReduced"
"""The reason of the event that counts the users who lose access through an edit."""
_SEARCH_PREFIXES: Final = ("user_", "group_", "suffix", "query_scope", "alias_dereferencing")
"""These options say which entries Keystone finds. All others say how it connects."""
_PATHS: Final = {option.name: option.path for option in OPTIONS}
_NO_CREDENTIALS: Final = BindCredentials("", "")


@dataclass(frozen=True)
class OptionsEdit:
    """The `[ldap]` section in effect, and the one that `spec` declares."""

    served: Mapping[str, str] = field(repr=False)
    declared: Mapping[str, str] = field(repr=False)
    spec: Spec

    @cached_property
    def before(self) -> dict[str, str]:
        return effective_options({"ldap": self.served})

    @cached_property
    def after(self) -> dict[str, str]:
        return effective_options({"ldap": self.declared})

    @cached_property
    def changed(self) -> list[str]:
        """The options of the search whose value changes."""
        names = (name for name in self.before | self.after if name.startswith(_SEARCH_PREFIXES))
        return sorted(name for name in names if self.before.get(name, "") != self.after.get(name, ""))

    @cached_property
    def omitted(self) -> list[str]:
        """The options that the user had stated, and for which a different default now applies."""
        assert self.spec.ldap is not None
        stated = {option.name for option in OPTIONS if option.value(self.spec.ldap) is not None}
        stated |= (self.spec.extra_options or {}).keys()

        enabled = {name: value for name, value in self.served.items() if name.startswith(ENABLED_PREFIX)}
        ours = ENABLED_DEFAULTS if enabled == ENABLED_DEFAULTS else {}
        dropped = self.served.keys() - stated - ours.keys()
        return [name for name in self.changed if name in dropped]

    @property
    def has_other_source(self) -> bool:
        """Whether other servers or another bind account may show other entries."""
        return bool(self.effects("url") | self.effects("user"))

    @property
    def needs_sample(self) -> bool:
        return bool(self.changed) or self.has_other_source

    @property
    def today(self) -> dict[str, str]:
        """The search in effect, on the declared connection. The served password may be unknown or no longer valid."""
        return self._with_served(self.changed)

    @property
    def restored(self) -> dict[str, str]:
        """The declared options, as they would be with the omitted ones."""
        ours = ENABLED_DEFAULTS.keys() - (self.spec.extra_options or {}).keys()
        replaces_ours = any(name.startswith(ENABLED_PREFIX) for name in self.omitted)
        return self._with_served({*self.omitted, *(ours if replaces_ours else ())})

    def effects(self, name: str) -> frozenset[Effect]:
        return of_option(name, self.before.get(name, ""), self.after.get(name, ""))

    def objection(self, loss: Loss) -> str:
        """Explain a loss that is a mistake."""
        if not loss.is_by_omission:
            return f"{loss.summary}. Correct the settings, or remove those groups from spec.groups"

        omitted = ", ".join(
            f"{path_of(name)} (now {escaped(self.served[name])}, default {self.shown(name)})" for name in self.omitted
        )
        fix = "Restore the omitted lines. If these users should lose their access, set the default explicitly"
        return f"{loss.summary}, because the edit omits {omitted}. {fix}"

    def shown(self, name: str) -> str:
        return escaped(self.after.get(name, "")) or "none"

    def _with_served(self, names: Collection[str]) -> dict[str, str]:
        others = {name: value for name, value in self.declared.items() if name not in names}
        return others | {name: value for name, value in self.served.items() if name in names}


def path_of(option: str) -> str:
    return _PATHS.get(option, f"spec.extraOptions[{option}]")


def access_warnings(old: Spec, new: Spec) -> Iterator[str]:
    """Warn from the manifests alone, so without a count."""
    if old.ldap is None or new.ldap is None:
        return

    served = section(old.ldap, old.extra_options or {}, _NO_CREDENTIALS, None)
    declared = section(new.ldap, new.extra_options or {}, _NO_CREDENTIALS, None)
    edit = OptionsEdit(served, declared, new)

    if old.ldap.groups and not new.ldap.groups:
        yield "spec.ldap.groups: was removed: the directory's groups disappear, and members lose their roles"

    keeps_groups = bool(old.ldap.groups and new.ldap.groups)
    for name in edit.changed:
        has_own_warning = name.endswith("_id_attribute") or (name.startswith("group_") and not keeps_groups)
        if not has_own_warning:
            yield from _option_warning(edit, name)


def _option_warning(edit: OptionsEdit, name: str) -> Iterator[str]:
    effects = edit.effects(name)
    lost = "their groups" if name.startswith("group_") else "their login or their name"
    may_cut = Effect.CUTS_ACCESS in effects

    if name in edit.omitted:
        if effects:
            effect = f"users may lose {lost}" if may_cut else "more users may get access"
            yield f"{path_of(name)}: was removed, so its default ({edit.shown(name)}) applies: {effect}"
        return

    is_stated = name in _PATHS or name in (edit.spec.extra_options or {})
    if may_cut and is_stated and not _is_wider_tree(edit, name):
        yield f"{path_of(name)}: changes to {edit.shown(name)}: users may lose {lost}"


def _is_wider_tree(edit: OptionsEdit, name: str) -> bool:
    if not name.endswith("_tree_dn") or edit.after["query_scope"] != "sub":
        return False
    return edit.before[name].endswith(f",{edit.after[name]}")
