"""Find the edits of a Cinder that strand volumes or backups, or lift a restriction."""

from collections.abc import Iterator, Mapping
from typing import Final
from urllib.parse import urlsplit

from pydantic import ValidationError

from moorage.cinder.backend.edits import pool_edits, warnings_for
from moorage.cinder.types.service import KIND, Cinder, CinderSpec
from moorage.core.edits import Edit
from moorage.core.holds import held_warnings
from moorage.core.meta import JsonObject
from moorage.core.urls import url_fault, without_user
from moorage.openstack.config.edits import database_edits, option_edits
from moorage.openstack.config.lost_lines import Kept, Lines, lost_lines
from moorage.openstack.config.options import Sections, normalized

_NAMES: Final = {
    ("DEFAULT", "volume_name_template"): "volume-%s",
    ("DEFAULT", "snapshot_name_template"): "snapshot-%s",
}
"""The options under which Cinder finds volumes and snapshots on their storage, with their defaults."""
_PLACES: Final = {
    ("DEFAULT", "backup_name_template"): "backup-%s",
    ("DEFAULT", "storage_availability_zone"): "nova",
    ("DEFAULT", "backup_driver"): "",
    ("DEFAULT", "backup_ceph_pool"): "",
    ("backend_defaults", "backend_availability_zone"): "",
    ("key_manager", "backend"): "barbican",
}
"""Other options that existing data depends on. A change can be harmless, so it only draws a warning."""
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


def edit_warnings(cinder: Cinder, obj: JsonObject, old: JsonObject) -> Iterator[str]:
    yield from database_edits(old, obj)
    try:
        before = KIND.parse({**old, "status": None}).spec
    except ValidationError:  # this update repairs an unparseable stored object
        return

    barbican = {"barbican_endpoint": before.key_manager.barbican.endpoint} if before.key_manager else {}
    options = {"DEFAULT": {}, "barbican": barbican, **(before.extra_config or {})}
    held = kept_lines(Lines.declared(options, before.policy_overrides), cinder.spec).edits
    yield from held_warnings(held, cinder.metadata.annotations)

    paths = {edit.path for edit in held}
    yield from warnings_for(
        (edit for edit in _edits(before, cinder.spec, cinder.metadata.name) if edit.path not in paths), old
    )


def _edits(old: CinderSpec, new: CinderSpec, name: str) -> Iterator[Edit]:
    effect = "existing volumes, snapshots or backups keep the previous value, and Cinder may no longer find them"
    yield from option_edits(
        old.extra_config or {}, new.extra_config or {}, {**_PLACES, ("DEFAULT", "host"): name}, effect
    )
    if old.backup.ceph and new.backup.ceph:
        yield from pool_edits("spec.backup.ceph", old.backup.ceph, new.backup.ceph, "backups")

    before, after = (
        "" if url_fault(url) else urlsplit(url).hostname for url in (old.keystone_endpoint, new.keystone_endpoint)
    )
    if before and after and before != after:
        effect = "unless this is the same Keystone, existing volumes belong to projects that it does not have"
        yield Edit("spec.keystoneEndpoint", before, after, effect)

    if old.key_manager and new.key_manager and old.key_manager != new.key_manager:
        effect = "unless Cinder still reaches the same Barbican, encrypted volumes become unreadable"
        before = without_user(old.key_manager.barbican.endpoint)
        after = without_user(new.key_manager.barbican.endpoint)
        yield Edit("spec.keyManager.barbican.endpoint", before, after, effect)

    if old.internal_tenant and new.internal_tenant and old.internal_tenant.project_id != new.internal_tenant.project_id:
        effect = "cached image volumes stay in the previous project; delete them there"
        yield Edit(
            "spec.internalTenant.projectID", old.internal_tenant.project_id, new.internal_tenant.project_id, effect
        )
