"""Keep the lines of a Cinder's configuration that restrict access, or that its volumes depend on."""

from collections.abc import Iterator, Mapping
from typing import Final

from moorage.cinder.types.service import KIND, Cinder, CinderSpec
from moorage.core.edits import Edit
from moorage.core.urls import without_user
from moorage.openstack.config.edits import option_edits
from moorage.openstack.config.lost_lines import Kept, Lines, lost_lines
from moorage.openstack.config.options import Sections, normalized

_NAMES: Final = {
    ("DEFAULT", "volume_name_template"): "volume-%s",
    ("DEFAULT", "snapshot_name_template"): "snapshot-%s",
}
"""The options under which Cinder finds volumes and snapshots on their storage, with their defaults."""
_KEY_SECTIONS: Final = ("key_manager", "keymgr")


def kept_lines(running: Lines, spec: CinderSpec, rules: Mapping[str, str] | None = None) -> Kept:
    """Find the running lines that the spec has lost, or that existing volumes cannot be used without."""
    if not (running.options or running.rules):
        return Kept()

    declared = Lines.declared(spec.extra_config or {}, spec.policy_overrides, rules)
    before = normalized(running.options)
    data = (*_names(before, declared.options), *_fixed_key(before, declared.options), *_barbican(before, spec))
    return sum(data, lost_lines(KIND.kind, running, declared))


def recorded_lines(cinder: Cinder, rules: Mapping[str, str] | None) -> Kept:
    """Find the lines that stay held although the files in effect are lost."""
    declared = Lines.declared(cinder.spec.extra_config or {}, cinder.spec.policy_overrides, rules)
    return lost_lines(KIND.kind, Lines.recorded(cinder.status.held_change), declared)


def _names(running: Sections, declared: Sections) -> Iterator[Kept]:
    effect = "Cinder would no longer find the existing volumes or snapshots. Revert the change"
    for (section, key), default in _NAMES.items():
        for edit in option_edits(running, declared, {(section, key): default}, effect):
            yield Kept({section: {key: edit.before}}, edits=(edit,))


def _fixed_key(running: Sections, declared: Sections) -> Iterator[Kept]:
    stated = {normalized(declared).get(section, {}).get("fixed_key") for section in _KEY_SECTIONS}
    effect = "the volumes that it encrypts would become unreadable. Restore it"

    for section in _KEY_SECTIONS:
        key = running.get(section, {}).get("fixed_key")
        if key and key not in stated:
            after = "another key" if any(stated) else ""
            edit = Edit(f"spec.extraConfig[{section}][fixed_key]", "the key in use", after, effect)
            yield Kept({section: {"fixed_key": key}}, edits=(edit,))


def _barbican(running: Sections, spec: CinderSpec) -> Iterator[Kept]:
    options = running.get("barbican", {})
    is_stated = spec.key_manager or "barbican_endpoint" in normalized(spec.extra_config or {}).get("barbican", ())
    if "barbican_endpoint" in options and not is_stated:
        effect = "encrypted volumes become unreadable, unless the catalog names the same Barbican. Restore the line"
        edit = Edit("spec.keyManager.barbican.endpoint", without_user(options["barbican_endpoint"]), "", effect)
        endpoints = {key: value for key, value in options.items() if key in ("barbican_endpoint", "auth_endpoint")}
        yield Kept({"barbican": endpoints}, edits=(edit,))
