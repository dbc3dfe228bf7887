"""Enforce what the backends' `spec.volumeTypes` declare, and Cinder has no setting for.

The Job that applies the types leaves records in `driver_initiator_data`, Cinder's table for the private keys and values
of drivers. They are read for each request, so a change restarts no service, and they outlive the types.
"""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from typing import Any

from .patching import Function

PATCH = "volume-types"
INITIATOR = "moorage"
RESERVED = "reserved-backend"
"""The namespace whose keys are the hosts of the backends that have only private types."""
DEFAULT = "default-type"
"""The namespace with the ID of the default type, by the host of its backend."""
BACKEND_NAME_KEYS = ("volume_backend_name", "capabilities:volume_backend_name")
REMOVED = "moorage:removed"
"""The extra spec of a type that is no longer declared. The scheduler's own filters ignore a key with a prefix."""
IS_RESERVED = "moorage_reserved"
"""The capability by which the audit knows the pools of a reserved backend."""
STOCK_DEFAULT = "__DEFAULT__"
_IN_PLACE = ("extend_volume", "create_snapshot", "manage_existing_snapshot")
"""The operations on a volume that stays where it is."""


def filter_by_type(
    run_filters: Function, manager: Any, backends: Any, filter_properties: Any, filter_class_names: Any = None
) -> Any:
    """Place no volume of a removed type, and keep a reserved backend for the types that name it."""
    operation = (filter_properties.get("request_spec") or {}).get("operation")
    volume_type = filter_properties.get("volume_type") or {}

    # Cinder also runs the filters for a group's own type, and for the size of a group's copy.
    is_for_group = "volume_type" not in filter_properties or (operation == "create_group" and not volume_type)
    if operation in _IN_PLACE or is_for_group:
        return run_filters(manager, backends, filter_properties, filter_class_names)

    specs = volume_type.get("extra_specs") or {}
    if REMOVED in specs:
        return []

    reserved = {record.key for record in _records(RESERVED)}
    is_fallback = volume_type.get("name") in (STOCK_DEFAULT, import_module("oslo_config.cfg").CONF.default_volume_type)

    def is_allowed(pool: Any) -> bool:
        if pool.host.partition("#")[0] not in reserved:
            return True
        return not is_fallback and names_backend(specs, pool.volume_backend_name)

    return run_filters(manager, [*filter(is_allowed, backends)], filter_properties, filter_class_names)


def list_pools(list_plain: Function, manager: Any, *args: Any, **kwargs: Any) -> Any:
    pools = list_plain(manager, *args, **kwargs)

    reserved = {record.key for record in _records(RESERVED)}
    for pool in pools:
        if pool["name"].partition("#")[0] in reserved:
            pool["capabilities"] = {**pool["capabilities"], IS_RESERVED: True}
    return pools


def names_backend(specs: Mapping[str, str | None], backend: str) -> bool:
    """Whether extra specs name the backend, alone or in a list with `<or>`."""
    for key in BACKEND_NAME_KEYS:
        words = (specs.get(key) or "").split()
        if words == [backend] or (words[:1] in (["<or>"], ["s=="]) and backend in words):
            return True
    return False


def find_default(find_configured: Function, contxt: Any = None) -> Any:
    """Return the project's own default type, or else the declared one, or else that of cinder.conf."""
    database = import_module("cinder.db.api")
    if contxt and database.project_default_volume_type_get(contxt, contxt.project_id):
        return find_configured(contxt)

    # While the default moves between two backends, both have a record.
    for record in sorted(_records(DEFAULT), key=lambda item: -item.id):
        try:
            return database.volume_type_get(_admin_context(), record.value)
        except import_module("cinder.exception").VolumeTypeNotFound:
            continue

    return find_configured(contxt)


def _records(namespace: str) -> Any:
    return import_module("cinder.db.api").driver_initiator_data_get(_admin_context(), INITIATOR, namespace)


def _admin_context() -> Any:
    return import_module("cinder.context").get_admin_context()
