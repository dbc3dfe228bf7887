"""Tell the values that an LDAP edit states from those that it omits, and word the warnings and holds for both.

A stated value that changes who has access is deliberate. An omitted one may only be a lost line.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final

from moorage.core.invisible import escaped
from moorage.keystone.backend_settings.ldap.defaults import completed_options
from moorage.keystone.backend_settings.ldap.disabled_accounts import (
    ENABLED_PREFIX,
    EVERYONE_ENABLED,
    enabled_options,
    stated_filter,
    uses_enabled_defaults,
)
from moorage.keystone.backend_settings.ldap.stored import effective_options, is_encrypted
from moorage.keystone.backend_settings.ldap.trust import PLAIN_TEXT_LINE, implies_start_tls
from moorage.keystone.backend_settings.ldap.variant import OPTIONS, BindCredentials, section
from moorage.keystone.roles.assignments import group_names
from moorage.keystone.types.backend import DisabledAccounts, Spec
from moorage.openstack.scripts.access_change import AccessChange
from moorage.schema.review import Remark

from .effects import Effect, enables_everyone, of_option

ACCESS_REDUCED: Final = "AccessReduced"
ACCESS_WIDENED: Final = "AccessWidened"
ACCESS_EVENTS: Final = (ACCESS_REDUCED, ACCESS_WIDENED)
"""The reasons of the events that count the users who lose or gain access through an edit."""
_CACHE_DELAY: Final = (
    "Keystone's cache can admit disabled users until [identity] cache_time has passed (10 minutes by default)."
    " Releases before 27.0.1, and 28.0.0, also accept their tokens until those expire"
)
_SEARCH_PREFIXES: Final = ("user_", "group_", "suffix", "query_scope", "alias_dereferencing")
"""These options say which entries Keystone finds. All others say how it connects."""
_PATHS: Final = {option.name: option.path for option in OPTIONS}
_NO_CREDENTIALS: Final = BindCredentials("", "")


@dataclass(frozen=True)
class OptionsEdit:
    """The `[ldap]` section in effect, and the one that `spec` declares.

    `is_revert` means that the edit returns to the search from before the last rollout. `had_default_flag` means that
    the manifest of the section in effect had no `user_enabled_*` option.
    """

    in_effect: Mapping[str, str] = field(repr=False)
    declared: Mapping[str, str] = field(repr=False)
    spec: Spec
    is_revert: bool = False
    had_default_flag: bool = False
    project_groups: tuple[str, ...] = ()

    @classmethod
    def between(cls, old: Spec, new: Spec) -> OptionsEdit:
        """Compare two manifests of an LDAP backend, without their Secrets."""
        return cls(
            section_of(old), section_of(new), new, had_default_flag=uses_enabled_defaults(old.extra_options or {})
        )

    @property
    def groups(self) -> list[str]:
        """The groups that have roles, and that Keystone must therefore still find."""
        return [*dict.fromkeys((*group_names(self.spec), *self.project_groups))]

    @cached_property
    def before(self) -> dict[str, str]:
        return effective_options({"ldap": self.in_effect})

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

        dropped = self.in_effect.keys() - stated - self._defaults_in_effect
        return [name for name in self.changed if name in dropped]

    @property
    def _defaults_in_effect(self) -> set[str]:
        """The options in effect that Moorage has added."""
        flag = enabled_options(self.in_effect)
        if not self.had_default_flag and flag != EVERYONE_ENABLED:
            return set()
        return {*flag} if stated_filter(self.in_effect.get("user_filter", "")) else {*flag, "user_filter"}

    @property
    def omits_restriction(self) -> bool:
        """Whether a lost line may let more users in."""
        return any(Effect.WIDENS_ACCESS in self.effects(name) for name in self.omitted)

    @property
    def starts_tls_by_default(self) -> bool:
        """Whether a connection in plain text gets STARTTLS only because a CA is named."""
        assert self.spec.ldap is not None
        return not is_encrypted(self.in_effect) and implies_start_tls(self.spec.ldap, self.spec.extra_options or {})

    @property
    def must_pass(self) -> bool:
        """Whether the edit needs a passed test even during an outage, because nobody wrote its change."""
        return self.omits_restriction or self.starts_tls_by_default

    @property
    def lost_lines(self) -> list[str]:
        """The omitted options that hold the edit back where it cannot be tested. A revert may only remove access."""
        if self.is_revert and not any(Effect.WIDENS_ACCESS in self.effects(name) for name in self.changed):
            return []
        return [name for name in self.omitted if self.effects(name) - {Effect.CHANGES_USER_IDS}]

    def with_tls_advice(self, why: str) -> str:
        """Add to the explanation of a failed test the line that keeps a connection without STARTTLS."""
        if not self.starts_tls_by_default:
            return why
        return f"{why}. STARTTLS is on because spec.ldap.tls names a CA. {PLAIN_TEXT_LINE}"

    @property
    def changes_enabled_flag(self) -> bool:
        return any(name.startswith(ENABLED_PREFIX) or name == "user_attribute_ignore" for name in self.changed)

    @property
    def has_other_source(self) -> bool:
        """Whether other servers or another bind account may show other entries."""
        return bool(self.effects("url") | self.effects("user"))

    @property
    def needs_sample(self) -> bool:
        return bool(self.changed) or self.has_other_source

    @property
    def today(self) -> dict[str, str]:
        """The search in effect, on the declared connection. The password in effect may be unknown or invalid."""
        return self._with_in_effect(self.changed)

    @property
    def restored(self) -> dict[str, str]:
        """The declared options, as they would be with the omitted ones."""
        ours = enabled_options(self.declared).keys() - (self.spec.extra_options or {}).keys()
        replaces_ours = any(name.startswith(ENABLED_PREFIX) for name in self.omitted)
        return self._with_in_effect({*self.omitted, *(ours if replaces_ours else ())})

    @cached_property
    def sections(self) -> dict[str, Mapping[str, str]]:
        """The sets of options to test, by their names in `directory_sample.Sought`."""
        sections = {"domain": self.declared}
        if self.needs_sample:
            sections["today"] = self.today
        if self.omitted:
            sections["restored"] = self.restored
        return sections

    def effects(self, name: str) -> frozenset[Effect]:
        return of_option(name, self.before, self.after)

    def objection(self, change: AccessChange) -> str:
        """Explain a change that is a mistake."""
        if change.omission_cuts:
            effect, intent = change.losses, "If these users should lose their access"
        elif change.omission_widens:
            effect, intent = change.gains, "If these users should get access"
        else:
            fix = "Correct the settings, or remove those groups from spec.groups and from any KeystoneProject"
            return f"{change.losses}. {fix}"

        return f"{effect}, because the edit {self.omissions(self.omitted, intent)}"

    def omissions(self, names: Collection[str], intent: str) -> str:
        """List omitted options with their defaults, and say what to write. `intent` starts the last sentence."""
        omitted = ", ".join(
            f"{path_of(name)} (now {escaped(stated_filter(self.in_effect[name]))}, default {self.shown(name)})"
            for name in names
        )
        return f"omits {omitted}. Restore the omitted lines. {intent}, set the default explicitly"

    def warnings(self, change: AccessChange) -> dict[str, str]:
        """Return the events for a change that rolls out, by reason."""
        keeps_cache = self.spec.keystone_ref.is_external  # new pods do not read what the old ones have cached
        is_delayed = bool(change.losses) and self.changes_enabled_flag and keeps_cache
        losses = f"{change.losses}. {_CACHE_DELAY}" if is_delayed else change.losses

        messages = {ACCESS_REDUCED: losses, ACCESS_WIDENED: change.gains}
        return {reason: message for reason, message in messages.items() if message}

    def shown(self, name: str) -> str:
        """Return an option's new value as the user would write it. No filter is the same as one that always matches."""
        value = stated_filter(self.declared.get(name) or self.after.get(name, ""))
        return escaped(value) or ("(objectClass=*)" if name.endswith("_filter") else "none")

    def _with_in_effect(self, names: Collection[str]) -> dict[str, str]:
        others = {name: value for name, value in self.declared.items() if name not in names}
        return others | {name: value for name, value in self.in_effect.items() if name in names}


def path_of(option: str) -> str:
    return _PATHS.get(option, f"spec.extraOptions[{option}]")


def search_of(spec: Spec) -> dict[str, str]:
    """Return the options that decide which entries Keystone finds."""
    return search_options(effective_options({"ldap": section_of(spec)}))


def search_options(options: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in options.items() if name.startswith(_SEARCH_PREFIXES)}


def section_of(spec: Spec, detected: DisabledAccounts | None = None) -> dict[str, str]:
    """Return a manifest's `[ldap]` section, without the contents of its Secrets."""
    assert spec.ldap is not None
    return section(spec.ldap, completed_options(spec.ldap, spec.extra_options, detected), _NO_CREDENTIALS, None)


def access_warnings(old: Spec, new: Spec) -> Iterator[str]:
    """Warn from the manifests alone, so without a count."""
    if old.ldap is None or new.ldap is None:
        return

    edit = OptionsEdit.between(old, new)
    if old.ldap.groups and not new.ldap.groups:
        text = "spec.ldap.groups: was removed: the directory's groups disappear, and members lose their roles"
        yield Remark(text) if new.groups == () else f"{text}; if you mean that, write groups: [] in spec"

    keeps_groups = bool(old.ldap.groups and new.ldap.groups)
    for name in edit.changed:
        has_own_warning = name.endswith("_id_attribute") or (name.startswith("group_") and not keeps_groups)
        if not has_own_warning:
            yield from _option_warning(edit, name)


def _option_warning(edit: OptionsEdit, name: str) -> Iterator[str]:
    """Warn about an omitted option that changes any access, and about a stated one that may remove some.

    A stated option that is sure to admit nobody new is only a remark.
    """
    effects = edit.effects(name)
    is_flag = name.startswith(ENABLED_PREFIX)
    lost = "their groups" if name.startswith("group_") else "their login or their name"
    phrases = {
        Effect.CUTS_ACCESS: f"users may lose {lost}",
        Effect.WIDENS_ACCESS: f"{'disabled' if is_flag else 'more'} users may get access",
    }
    effect = ", and ".join(phrase for item, phrase in phrases.items() if item in effects)

    is_stated = name in _PATHS or name in (edit.spec.extra_options or {})
    if name in edit.omitted:
        result = f"its default, {edit.shown(name)}, applies"
        if is_flag and enables_everyone(edit.after):
            result = "every user counts as enabled"
        if effect:
            yield f"{path_of(name)}: was removed, so {result}: {effect}"
    elif is_stated and Effect.CUTS_ACCESS in effects:
        text = f"{path_of(name)}: changes to {edit.shown(name)}: {effect}"
        yield text if Effect.WIDENS_ACCESS in effects else Remark(text)
