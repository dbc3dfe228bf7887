"""The settings of a deployment that an export could replace, in one form for all tools."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path, PurePath
from typing import Any, Final, NamedTuple

from moorage.keystone.importing.oidc_settings import OidcConfig
from moorage.runtime.manifests.files import Note, text_of

from . import inventory
from .references import Variables
from .values import Value

DOMAIN_FILE: Final = re.compile(r"keystone\.(.+)\.(conf|json)")


class Source(NamedTuple):
    """A file, or an entry of a Secret or ConfigMap. `label` names it in messages."""

    label: str
    path: PurePath
    text: str
    template: str = ""
    """The file as it is written, if `text` has its references resolved."""

    @property
    def domain(self) -> str:
        """The domain in the file's name, or ""."""
        return named[1] if (named := DOMAIN_FILE.fullmatch(self.path.name)) else ""

    def read_beside(self, name: str) -> str:
        return text_of(str(Path(self.path).parent.absolute() / name))


class Section(NamedTuple):
    """The options of a domain or volume backend. They are empty if only its name is known."""

    place: str
    options: Mapping[str, Value]
    driver: str = "ldap"
    """A domain's `[identity] driver`."""


class Mount(NamedTuple):
    place: str
    path: str


class Declared(NamedTuple):
    """An entry of kolla-ansible's ORIGIN_identity_providers or ORIGIN_identity_mappings."""

    name: str
    origin: str
    """It is "keystone" or "other" for the operator's lists, and "moorage" for an export's."""
    entry: Value
    in_effect: bool
    files: Sequence[Source] = ()
    """All files in a provider's metadata_folder, or a mapping's file."""
    rules: Any = None


@dataclass(slots=True, repr=False)
class Kolla:
    """kolla-ansible's configuration folder."""

    folder: Path
    has_globals: bool = False
    """Whether globals.yml could be read."""
    variables: Variables = field(default_factory=lambda: Variables({}))
    definitions: dict[str, list[Value]] = field(default_factory=dict)
    """Each variable's values. The last one overrides the others."""
    defaults: dict[str, Value] = field(default_factory=dict)
    passwords: dict[str, Value] = field(default_factory=dict)
    providers: list[Declared] = field(default_factory=list)
    mappings: list[Declared] = field(default_factory=list)


@dataclass(slots=True, repr=False)
class Deployment:
    """It is empty without `--current`."""

    sources: list[Source] = field(default_factory=list)
    sections: dict[str, dict[str, Value]] = field(default_factory=dict)
    """Keystone's and Cinder's options. The ones that matter here have different names."""
    variables: dict[str, Value] = field(default_factory=dict)
    """Ansible's variables, or the fields of RHOSO's Keystone template."""
    domains: dict[str, Section] = field(default_factory=dict)
    backends: dict[str, Section] = field(default_factory=dict)
    """By lowercase name, as oslo.config finds a section."""
    keyrings: list[Source] = field(default_factory=list)
    """The text is empty if the tool generates the file."""
    apache: list[Source] = field(default_factory=list)
    oidc: list[str] = field(default_factory=list)
    """The places that configure mod_auth_openidc."""
    mounts: list[Mount] = field(default_factory=list)
    unchecked: set[Note] = field(default_factory=set)
    domain_files: dict[str, Source] = field(default_factory=dict)
    """The files behind `domains`. A domain in a tool's variables has none."""
    oidc_config: OidcConfig = field(default_factory=OidcConfig)
    oidc_issuers: dict[str, str] = field(default_factory=dict)
    """The issuer of each entry of `oidc` that is a provider in a tool's variables."""
    tool: str = "plain"
    kolla: Kolla | None = None
    unread: set[Note] = field(default_factory=set)
    """The part of `unchecked` that hides whole files or lists. Every command reports it."""
    backend_lists: list[Value] = field(default_factory=list)
    """Each file's enabled_backends, because every host can have its own."""

    def option(self, section: str, name: str) -> Value:
        return self.sections.get(section, {}).get(name, Value())

    def domain_named(self, name: str) -> str:
        """Return the deployment's spelling, if it has one. MySQL ignores the case of names."""
        return next((known for known in self.domains if known.lower() == name.lower()), name)

    def domain_option(self, domain: str, name: str) -> Value:
        section = self.domains.get(self.domain_named(domain))
        return section.options.get(name, Value()) if section else Value()

    def auth_methods(self) -> list[str]:
        """Return no method if they are unknown."""
        methods = self.option("auth", "methods")
        return [] if methods.is_unresolved() else methods.text().replace(",", " ").split()

    def variable(self, name: str) -> Value:
        return self.variables.get(name, Value())

    def variable_per_host(self, name: str) -> list[Value]:
        """Return each value that a variable can have on a host.

        The inventory may give each host another value, while a file outside it sets one for all.
        """
        last = self.variable(name)
        if not self.kolla or not last.is_set or not inventory.is_variables(PurePath(last.file)):
            return [last]
        return [value for value in self.kolla.definitions[name] if inventory.is_variables(PurePath(value.file))]

    def setting(self, name: str) -> Value:
        """Return a variable, or else kolla-ansible's default if Moorage knows it."""
        return self.variables.get(name) or (self.kolla.defaults if self.kolla else {}).get(name, Value())

    def file(self, pattern: str) -> Source | None:
        """Return the first file whose path ends with the glob pattern."""
        return next((source for source in self.sources if source.path.match(pattern)), None)

    def rbd_backends(self) -> list[Section]:
        drivers = ((section, section.options.get("volume_driver", Value())) for section in self.backends.values())
        return [section for section, driver in drivers if driver.text().endswith("RBDDriver")]

    def add_options(self, section: str, place: str, options: Mapping[str, Value]) -> None:
        merged = self.sections.setdefault(section, {})
        merged.update(options)
        if section == "DEFAULT" and "enabled_backends" in options:
            self.backend_lists.append(options["enabled_backends"])
        if "volume_driver" in options:
            self.backends[section.lower()] = Section(place, merged)

    def add_default(self, section: str, name: str, text: str, place: str) -> None:
        self.sections.setdefault(section, {}).setdefault(name, Value(text, place, unchecked=self.unchecked))

    def add_backend_name(self, name: str, place: str) -> None:
        self.backends.setdefault(name.lower(), Section(place, {}))

    def add_generated_keyring(self, name: str, place: str) -> None:
        self.keyrings.append(Source(place, PurePath(name), ""))
