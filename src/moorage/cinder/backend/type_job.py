"""Apply a backend's volume types in a Job, which runs again after an edit, and when the monitor finds a change.

The types are in no pod template, so editing them restarts nothing.
"""

import json
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from moorage.cinder.scripts.commands.apply_types import DETACH
from moorage.cinder.scripts.patches.type_guards import PATCH
from moorage.cinder.types.backend import CinderBackend
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload import names, pods
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.diagnosis import AppliedTypes
from moorage.core.conditions import Condition, false, true
from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, text_at
from moorage.openstack.kinds import JOB
from moorage.openstack.trial.job import trial_job
from moorage.openstack.trial.run import Run
from moorage.openstack.workloads import jobs
from moorage.runtime.children import Create, Remove

VOLUME_TYPES: Final = "volume-types"
"""The component of the Job's pods."""
TYPES_READY: Final = "VolumeTypesReady"
APPLIED: Final = "VolumeTypesApplied"
APPLYING: Final = "ApplyingVolumeTypes"
FAILED: Final = "VolumeTypesFailed"
_SCRIPT: Final = "apply_types.py"


@dataclass(frozen=True, slots=True)
class TypeProgress:
    """The condition of a backend's types, and the writes that bring them closer to the declared ones."""

    condition: Condition
    writes: tuple[Create | Remove, ...] = ()


def job_name(cinder: str, backend: str) -> str:
    return names.bounded(f"{cinder}-{backend}-{VOLUME_TYPES}")


def type_progress(
    cinder: Cinder,
    backend: CinderBackend,
    baseline: Baseline | None,
    run: Run,
    applied: AppliedTypes | None,
    now: datetime,
) -> TypeProgress:
    """Choose the Job's next step. `applied` is the monitor's report, if the volume service has one."""
    if PATCH in (cinder.spec.disabled_patches or ()):
        message = f'volume types need the patch "{PATCH}"; remove it from the Cinder\'s spec.disabledPatches'
        return TypeProgress(false(TYPES_READY, FAILED, message))
    if baseline is None or not baseline.type_guards:
        message = f'waiting for the scheduler of Cinder "{cinder.metadata.name}"; see its conditions'
        return TypeProgress(false(TYPES_READY, APPLYING, message))

    desired = _job(cinder, backend, baseline)
    step = jobs.next_step(desired, run.job, jobs.JobReasons(APPLYING, FAILED, jobs.MAX_POLL), now, run.failure)
    if step is None and run.job is not None and _has_changed(run.job, applied):
        step = Remove(JOB, run.job, "Foreground")

    if step is None:
        declared = ", ".join(item.name for item in backend.spec.volume_types or ())
        return TypeProgress(true(TYPES_READY, APPLIED, declared or "the backend's earlier types are removed"))
    if isinstance(step, Create | Remove):
        message = f'Job "{desired["metadata"]["name"]}" is about to run'
        return TypeProgress(false(TYPES_READY, APPLYING, message), (step,))
    return TypeProgress(false(TYPES_READY, step.reason, step.message))


def detach_command(host: str) -> list[str]:
    return pods.script(_SCRIPT, host, DETACH)


def _has_changed(job: JsonObject, applied: AppliedTypes | None) -> bool:
    """Whether the monitor has seen other types than the completed Job left. An earlier reading proves nothing."""
    completed = text_at(job, "status", "completionTime")
    if applied is None or not completed:
        return False
    return applied.revision != jobs.input_hash(job) and applied.read_at > datetime.fromisoformat(completed)


def _job(cinder: Cinder, backend: CinderBackend, baseline: Baseline) -> JsonObject:
    name = backend.metadata.name
    host = names.host(cinder.metadata.name, name)
    declared = [json.dumps(item.to_wire(), sort_keys=True) for item in backend.spec.volume_types or ()]
    inputs: list[object] = [backend.metadata.uid, declared]
    marks = {**cinder.instance.selector(VOLUME_TYPES), names.BACKEND_LABEL: names.bounded(name)}

    template = pods.manage_template(cinder, baseline, ())
    del template["spec"]["initContainers"]  # the script reports a database that is down
    command = pods.script(_SCRIPT, host, json_digest(inputs), *declared)
    template["spec"]["containers"][0] |= {"name": VOLUME_TYPES, "command": command}
    template["metadata"]["labels"] = {**template["metadata"]["labels"], **marks}

    manifest = trial_job(cinder.instance, VOLUME_TYPES, inputs, template)
    manifest["metadata"]["name"] = job_name(cinder.metadata.name, name)
    manifest["metadata"]["labels"] |= marks
    return manifest
