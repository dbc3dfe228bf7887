"""Warn about the edits of a Cinder that strand volumes or backups."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final
from urllib.parse import urlsplit

from pydantic import ValidationError

from moorage.cinder.backend.edits import pool_edits, warnings_for
from moorage.cinder.types.service import KIND, Cinder, CinderSpec
from moorage.core.edits import Edit
from moorage.core.meta import JsonObject
from moorage.core.urls import url_fault, without_user
from moorage.openstack.edits import database_edits, option_edits
from moorage.openstack.options import normalized

_NAMES: Final = {
    ("DEFAULT", "volume_name_template"): "volume-%s",
    ("DEFAULT", "snapshot_name_template"): "snapshot-%s",
    ("DEFAULT", "backup_name_template"): "backup-%s",
    ("DEFAULT", "storage_availability_zone"): "nova",
    ("DEFAULT", "backup_driver"): "",
    ("DEFAULT", "backup_ceph_pool"): "",
    ("backend_defaults", "backend_availability_zone"): "",
    ("key_manager", "backend"): "barbican",
}
"""The options under which Cinder stores or finds data, with their defaults."""


def edit_warnings(cinder: Cinder, obj: JsonObject, old: JsonObject) -> Iterator[str]:
    yield from database_edits(old, obj)
    try:
        before = KIND.parse({**old, "status": None}).spec
    except ValidationError:  # this update repairs an unparseable stored object
        return
    yield from warnings_for(_edits(before, cinder.spec, cinder.metadata.name), old)
    if _fixed_keys(before) - _fixed_keys(cinder.spec):
        yield (
            "spec.extraConfig[key_manager][fixed_key]:"
            " volumes that the previous key encrypts become unreadable; keep it"
        )


def _edits(old: CinderSpec, new: CinderSpec, name: str) -> Iterator[Edit]:
    effect = "existing volumes, snapshots or backups keep the previous value, and Cinder may no longer find them"
    yield from option_edits(
        old.extra_config or {}, new.extra_config or {}, {**_NAMES, ("DEFAULT", "host"): name}, effect
    )
    if old.backup.ceph and new.backup.ceph:
        yield from pool_edits("spec.backup.ceph", old.backup.ceph, new.backup.ceph, "backups")

    before, after = (
        "" if url_fault(url) else urlsplit(url).hostname for url in (old.keystone_endpoint, new.keystone_endpoint)
    )
    if before and after and before != after:
        effect = "unless this is the same Keystone, existing volumes belong to projects that it does not have"
        yield Edit("spec.keystoneEndpoint", before, after, effect)

    if old.key_manager and old.key_manager != new.key_manager:
        effect = "unless Cinder still reaches the same Barbican, encrypted volumes become unreadable"
        endpoint = new.key_manager.barbican.endpoint if new.key_manager else ""
        before = without_user(old.key_manager.barbican.endpoint)
        after = without_user(endpoint)
        yield Edit("spec.keyManager.barbican.endpoint", before, after, effect)

    if old.internal_tenant and new.internal_tenant and old.internal_tenant.project_id != new.internal_tenant.project_id:
        effect = "cached image volumes stay in the previous project; delete them there"
        yield Edit(
            "spec.internalTenant.projectID", old.internal_tenant.project_id, new.internal_tenant.project_id, effect
        )


def _fixed_keys(spec: CinderSpec) -> set[str]:
    config = normalized(spec.extra_config or {})
    return {key for section in ("key_manager", "keymgr") if (key := config.get(section, {}).get("fixed_key"))}
