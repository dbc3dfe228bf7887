"""Derive the progress of an upgrade from the Jobs, workloads and pods.

The Job that last migrated the whole schema stays as its record: `db-sync` after an installation, `db-contract` after an
upgrade. Until the contract Job exists, the schema supports the old release too, and the upgrade can be abandoned.
"""

from typing import Final, Literal

from moorage.core.meta import JsonObject, ResourceType, is_terminating
from moorage.keystone.addresses import SAML_SUFFIX
from moorage.keystone.service.manifests import children
from moorage.keystone.service.state import KeystoneState
from moorage.keystone.service.validation.image_change import release_fault
from moorage.keystone.types.service import PROFILE
from moorage.openstack.kinds import CRON_JOB, DEPLOYMENT, JOB
from moorage.openstack.releases import major_of_tag
from moorage.openstack.workloads.jobs import input_hash, job_state
from moorage.runtime.projection import rolled_out

Phase = Literal["Expanding", "RollingUpdate", "Contracting"]
SYNC: Final = "-db-sync"
EXPAND: Final = "-db-expand"
CONTRACT: Final = "-db-contract"
SCHEMA_JOBS: Final = (SYNC, EXPAND, CONTRACT)


def owned(state: KeystoneState, kind: ResourceType, suffix: str = "") -> JsonObject | None:
    live = state.child(kind, state.name + suffix)
    return live if live is not None and state.owns(live) else None


def current_job(state: KeystoneState, suffix: str) -> JsonObject | None:
    """Return a schema Job if it is for the declared image and database. All three have the same inputs."""
    live = owned(state, JOB, suffix)
    if live is None or is_terminating(live):
        return None
    return live if input_hash(live) == input_hash(children.db_sync(state.keystone, "")) else None


def phase(state: KeystoneState) -> Phase | None:
    """Return the phase of the upgrade to the declared image, or None if there is none."""
    if contract := current_job(state, CONTRACT):
        return None if job_state(contract) == "complete" else "Contracting"
    if current_job(state, SYNC) or not _follows_another_image(state):
        return None
    if job_state(current_job(state, EXPAND)) != "complete":
        return "Expanding"
    return "RollingUpdate" if contract_waits_for(state) else "Contracting"


def _follows_another_image(state: KeystoneState) -> bool:
    """Whether pods of another image may be running. If so, a plain `db_sync` could drop what they still use."""
    deployment = owned(state, DEPLOYMENT)
    if deployment is None:
        return False
    if current_job(state, EXPAND) or state.keystone.status.upgrade_phase in ("RollingUpdate", "Contracting"):
        return True
    found = (deployment, owned(state, JOB, SYNC), owned(state, JOB, CONTRACT))
    return any(not _is_declared(state, item["spec"]["template"]) for item in found if item)


def contract_waits_for(state: KeystoneState) -> str:
    """Name something that runs the old image or could start it, or return "".

    A Deployment's status omits terminating pods, which still serve requests, so the pods are checked too.
    """
    for live in filter(None, (owned(state, DEPLOYMENT), owned(state, DEPLOYMENT, SAML_SUFFIX))):
        name = live["metadata"]["name"]
        if name in state.rolling_out or not (_is_declared(state, live["spec"]["template"]) and rolled_out(live)):
            return f'Deployment "{name}" has rolled out'
    cron_job = owned(state, CRON_JOB, "-trust-flush")
    if cron_job and not _is_declared(state, cron_job["spec"]["jobTemplate"]["spec"]["template"]):
        return f'CronJob "{cron_job["metadata"]["name"]}" is updated'
    for pod in state.pods:
        # A remaining API pod is up to date even if its image differs: admission policies rewrite images to mirrors.
        remains = "app.kubernetes.io/component" in pod["metadata"]["labels"] and not is_terminating(pod)
        if not remains and not _is_declared(state, pod):
            return f'pod "{pod["metadata"]["name"]}" has stopped'
    return ""


def fault(state: KeystoneState) -> tuple[str, str] | None:
    """Return why the declared image must not touch the database.

    The Jobs count because the status may lag behind them, and the status counts because Jobs can be deleted.
    """
    sync = owned(state, JOB, SYNC)
    contract = owned(state, JOB, CONTRACT)
    records = [job for job in (contract, sync if job_state(sync) == "complete" else None) if job]
    tags = [_tag_of(_image_of(job["spec"]["template"])) for job in records]
    if not any(_is_declared(state, job["spec"]["template"]) for job in records):
        tags.append(state.keystone.status.installed_release)
    return release_fault(state.keystone, max(tags, key=lambda tag: major_of_tag(PROFILE, tag) or 0))


def status(state: KeystoneState) -> JsonObject:
    """Build the status fields. A release counts as installed once there is no way back."""
    stored = state.keystone.status
    live = owned(state, DEPLOYMENT)
    target = state.keystone.spec.image.tag
    refused = fault(state)
    now = None if refused else phase(state)
    applied = live is not None and _is_declared(state, live["spec"]["template"])
    done = not refused and (now == "Contracting" or (now is None and applied and rolled_out(live)))
    installed = target if done else stored.installed_release
    differs = not refused and None not in (target, installed) and installed != target
    return {
        "installedRelease": installed,
        "targetRelease": target if differs or now else None,
        "upgradePhase": now or ("RollingUpdate" if differs and applied else None),
    }


def _is_declared(state: KeystoneState, pod: JsonObject) -> bool:
    return _image_of(pod) == state.keystone.spec.image.reference


def _image_of(pod: JsonObject) -> str:
    """Return Keystone's image in a pod or pod template, which may have injected sidecars."""
    containers = pod["spec"]["containers"]
    names = (PROFILE.name, PROFILE.manage_command)
    return str(next((item for item in containers if item["name"] in names), containers[0])["image"])


def _tag_of(image: str) -> str | None:
    _, colon, tag = image.rpartition("/")[2].partition(":")
    return tag if colon and "@" not in image else None
