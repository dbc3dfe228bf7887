"""Admission and rendering rules for free-form options. Messages leave out the values, which may be passwords."""

from collections.abc import Iterator, Mapping

from moorage.core.meta import value_at
from moorage.core.redaction import holds_secret
from moorage.schema.fielderror import FieldError, forbidden

from . import unsafe_options
from .option_types import OptionTypes, section_name

type Sections = Mapping[str, Mapping[str, str]]


def check_option(
    types: OptionTypes | None, path: str, section: str, key: str, value: str, *, stored: bool
) -> Iterator[FieldError | str]:
    """Yield the errors and warnings for one option.

    An option that is `stored` with this value gets a warning instead of an error. Otherwise its error would also
    excuse every other bad value of the option, because the messages are the same.
    """
    fault = types.fault(section, key, value) if types else None
    if why := unsafe_options.refusal(key, value):
        yield (
            f"{path}: is ignored, and would be refused if it were not stored: {why}" if stored else forbidden(path, why)
        )
    elif fault and fault.certain and not stored:
        yield forbidden(path, f"the service cannot read this value; write {fault.expected}")
    elif fault:
        yield f"{path}: the service {'cannot' if fault.certain else 'may not'} read this value; write {fault.expected}"
    elif why := unsafe_options.warning(key, value):
        yield f"{path}: {why}"


def config_map_warnings(path: str, section: str, key: str, value: str) -> Iterator[str]:
    """Warn about a secret in an option that is rendered into a ConfigMap."""
    names_a_plugin = section_name(section) == "auth"  # such as Keystone's `password` and `token`
    if names_a_plugin or unsafe_options.refusal(key, value):
        return

    if holds_secret(key, value):
        yield f"{path}: is stored in a ConfigMap, so anyone who can read ConfigMaps in this namespace sees it"


def is_stored(old: object, value: str, *path: str) -> bool:
    return value_at(old, "spec", *path) == value


def allowed(options: Mapping[str, str]) -> dict[str, str]:
    """Drop stored options that open access or run a command. Holding them back would leave a running service open."""
    return {key: value for key, value in options.items() if not unsafe_options.refusal(key, value)}


def ignored_options(config: Sections) -> tuple[str, ...]:
    """List the options that `allowed` drops."""
    return tuple(
        f"[{section}] {key} (ignored, because it is unsafe)"
        for section in sorted(config)
        for key in sorted(config[section].keys() - allowed(config[section]).keys())
    )


def unreadable(
    types: OptionTypes, section: str, options: Mapping[str, str], running: Mapping[str, str]
) -> dict[str, str]:
    """Return the expected type of each option that would stop a service, by name.

    A value that is already `running` does not count: the service may never read it, and a rollout makes nothing worse.
    """
    changed = ((key, value) for key, value in sorted(allowed(options).items()) if running.get(key) != value)
    faults = ((key, types.fault(section, key, value)) for key, value in changed)
    return {key: fault.expected for key, fault in faults if fault and fault.certain}


def unreadable_message(types: OptionTypes, config: Sections, running: Sections) -> str:
    """Name the options that would stop a service, or return ""."""
    return "; ".join(
        f"[{section}] {key}: the service cannot read this value; write {expected}"
        for section in sorted(config)
        for key, expected in unreadable(types, section, config[section], running.get(section, {})).items()
    )


def normalized(config: Sections) -> dict[str, dict[str, str]]:
    """Merge the spellings of each section as oslo.config does, in the order in which they are rendered."""
    found: dict[str, dict[str, str]] = {}
    for section in sorted(config):
        found.setdefault(section_name(section), {}).update(config[section])
    return found
