"""List the defaults of this release that change a running delegation service, for `moorage lint --upgrade`."""

from collections.abc import Iterator, Mapping
from typing import Final

from moorage.core.changed_defaults import ChangedDefault
from moorage.core.meta import JsonObject, text_at

from .config_file import CONFIG_NAME, parse_sections
from .controller.types import Spec

_OPTIONS: Final = {
    "actor_labels": ("false", "tokens now have actor:* labels among their roles, and no Keystone role of such a name"),
    "audit_retention_days": ("0", "a new node deletes its audit files after 90 days. Existing nodes keep theirs"),
    "cascade_app_cred": ("false", "a new grant now ends when the application credential that created it is deleted"),
    "grace_period": ("0", "a grant whose user loses access is now paused for an hour before it is disabled"),
}
"""The previous value of each option of `[delegation]`, and the effect of its new default."""


def of_config(sections: Mapping[str, Mapping[str, str]]) -> Iterator[ChangedDefault]:
    for option, (previous, effect) in _OPTIONS.items():
        if option not in sections.get("delegation", {}):
            yield ChangedDefault(f"delegation.{option}", effect, f"{option} = {previous}")


def of_config_map(config_map: JsonObject) -> Iterator[ChangedDefault]:
    """The same for the file that the chart renders."""
    if text := text_at(config_map, "data", CONFIG_NAME):
        yield from of_config(parse_sections(text, f"ConfigMap {text_at(config_map, 'metadata', 'name')}"))


def of_service(spec: Spec) -> Iterator[ChangedDefault]:
    if spec.max_roles is None:
        effect = "a client that is registered from now on may not hold admin or service. An existing one keeps them"
        yield ChangedDefault("spec.maxRoles", effect, "maxRoles: [admin, manager, member, reader, OTHER_ROLES]")

    if spec.deletion_policy == "Retain":
        effect = "deleting the resource now disables the client until the resource returns"
        yield ChangedDefault("spec.deletionPolicy", effect, "deletionPolicy: Orphan")
