"""Warn about the edits of a Cinder that strand volumes or backups, or lift a restriction."""

from collections.abc import Iterator
from typing import Final
from urllib.parse import urlsplit

from pydantic import ValidationError

from moorage.cinder.backend.storage_edits import pool_edits, warnings_for
from moorage.cinder.service.config.kept_lines import kept_lines
from moorage.cinder.types.service import KIND, Cinder, CinderSpec
from moorage.core.edits import Edit
from moorage.core.holds import held_warnings
from moorage.core.meta import JsonObject
from moorage.core.urls import url_fault, without_user
from moorage.openstack.config.edits import database_edits, option_edits
from moorage.openstack.config.lost_lines import Lines

_PLACES: Final = {
    ("DEFAULT", "backup_name_template"): "backup-%s",
    ("DEFAULT", "storage_availability_zone"): "nova",
    ("DEFAULT", "backup_driver"): "",
    ("DEFAULT", "backup_ceph_pool"): "",
    ("backend_defaults", "backend_availability_zone"): "",
    ("key_manager", "backend"): "barbican",
}
"""Options that existing data depends on. A change can be harmless, so it only draws a warning."""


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
