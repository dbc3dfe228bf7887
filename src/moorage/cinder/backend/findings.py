"""Find the faults of one backend's service, pool and volumes."""

from collections.abc import Mapping
from datetime import datetime
from typing import Final

from moorage.cinder.audit import checks
from moorage.cinder.audit.snapshot import Pool, Snapshot
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.diagnosis import Diagnosis
from moorage.cinder.workload.findings import uses_filter
from moorage.openstack.audit.findings import Finding

from .render import options_in_effect
from .state import BackendState

_GIB: Final = 2**30
_FALSE: Final = ("false", "0", "no", "off")


def backend_findings(state: BackendState, now: datetime) -> list[Finding] | None:
    """Return None unless the service is up, because a starting one still cleans up."""
    diagnosis = state.pods.diagnosis
    if state.cinder is None or diagnosis is None or diagnosis.reason or diagnosis.inventory is None:
        return None

    inventory = diagnosis.inventory
    if not inventory.services:  # read before the service first registered
        return None

    services = [service._replace(is_up=True) for service in inventory.services]
    pool = _pool(state.cinder, options_in_effect(state.name, state.mounted_files or {}), diagnosis)
    snapshot = Snapshot(
        now, services=services, pools=[pool] if pool else None, usage=inventory.usage, unsettled=inventory.unsettled
    )
    return [finding for finding in checks.find_faults(snapshot) if finding.backend == diagnosis.host]


def _pool(cinder: Cinder, own: Mapping[str, str], diagnosis: Diagnosis) -> Pool | None:
    """Rebuild the capacity that the driver reports, because only an administrator may ask the scheduler."""
    options = {**(cinder.spec.extra_config or {}).get("backend_defaults", {}), **own}
    if diagnosis.total_bytes is None or diagnosis.free_bytes is None:
        return None
    if options.get("report_dynamic_total_capacity", "").lower() in _FALSE or not uses_filter(cinder, "CapacityFilter"):
        return None

    capabilities = {
        "total_capacity_gb": round(diagnosis.total_bytes / _GIB, 2),
        "free_capacity_gb": round(diagnosis.free_bytes / _GIB, 2),
        "thin_provisioning_support": True,
        "reserved_percentage": options.get("reserved_percentage"),
        "max_over_subscription_ratio": options.get("max_over_subscription_ratio"),
    }
    return Pool(f"{diagnosis.host}#{diagnosis.host.partition('@')[2]}", capabilities)
