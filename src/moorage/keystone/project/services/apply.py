"""Change a project's quota or its access to a volume type, and record the result or the failure in the state."""

from dataclasses import replace

from moorage.core.outcome import Waiting
from moorage.keystone.project.cloud import Cloud
from moorage.keystone.project.state import ProjectState
from moorage.openstack.identity.errors import IdentityError

from .decide import POLL
from .observe import unavailable
from .quotas import set_quota
from .state import Quota, ServiceFault, Services, SetQuota, SetTypeAccess
from .volume_types import toggle_access


async def apply_to_service(state: ProjectState, cloud: Cloud, plan: SetQuota | SetTypeAccess) -> ProjectState:
    if isinstance(plan, SetQuota):
        state = await _set_quota(state, cloud, plan)
    else:
        state = await _set_access(state, cloud, plan)

    cloud.reads.update(state.resource.key, state.services)
    return state


async def _set_quota(state: ProjectState, cloud: Cloud, plan: SetQuota) -> ProjectState:
    assert state.found is not None
    services = state.services or Services()
    quota = plan.quota

    try:
        limits = await set_quota(cloud, quota, state.found.id, plan.limits)
    except IdentityError as error:
        return _with_quota_fault(state, quota, replace(unavailable(quota.endpoint, error), keep=False))

    if ignored := [key for key, limit in plan.limits.items() if limits.get(key) != limit]:
        why = (
            f"{quota.endpoint} did not apply {', '.join(ignored)}. If it uses unified limits, remove"
            f" spec.quotas.{quota.service}, and use `openstack limit create`"
        )
        return _with_quota_fault(state, quota, Waiting("QuotaNotApplied", why, after=POLL * 10))

    changed = replace(quota, limits={**quota.limits, **plan.limits})
    services = replace(services, quotas=tuple(changed if item is quota else item for item in services.quotas))
    values = ", ".join(f"{key} from {quota.limits[key]} to {limit}" for key, limit in plan.limits.items())
    return replace(state, services=services).with_event("QuotaChanged", f"changed {values} in {quota.endpoint}")


def _with_quota_fault(state: ProjectState, quota: Quota, obstacle: Waiting) -> ProjectState:
    services = state.services or Services()
    fault = ServiceFault(quota.service, quota.endpoint, obstacle)
    return replace(state, services=replace(services, quota_faults=(*services.quota_faults, fault)))


async def _set_access(state: ProjectState, cloud: Cloud, plan: SetTypeAccess) -> ProjectState:
    assert state.found is not None
    services = state.services or Services()
    access = plan.access

    try:
        await toggle_access(cloud, access, state.found.id)
    except IdentityError as error:
        fault = ServiceFault("volume", access.endpoint, replace(unavailable(access.endpoint, error), keep=False))
        return replace(state, services=replace(services, type_faults=(*services.type_faults, fault)))

    changed = replace(access, has_access=not access.has_access)
    services = replace(services, types=tuple(changed if item is access else item for item in services.types))
    reason, verb = ("VolumeTypeGranted", "granted") if changed.has_access else ("VolumeTypeRevoked", "revoked")
    return replace(state, services=services).with_event(reason, f"{verb} access to volume type {access.name!r}")
