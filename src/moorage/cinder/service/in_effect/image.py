"""Decide which releases a Cinder may be given, and recognize a declared image that has not passed its trial.

The trial checks the schema and service versions. The db-sync Job records the last image that passed.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.baseline import baseline_of
from moorage.core.digest import json_digest
from moorage.core.health import PROBE_AT
from moorage.core.holds import unless_forced, untested
from moorage.core.meta import JsonObject
from moorage.openstack.releases import DOWNGRADE, FORCE_TAG, upgrade_fault
from moorage.openstack.trial.decide import trial_suffix
from moorage.openstack.types import Image
from moorage.openstack.workloads import jobs
from moorage.schema.status import stored_rejection

TRIAL: Final = trial_suffix("image")


@dataclass(frozen=True, slots=True)
class Candidate:
    """A declared image that neither the schema nor a pod may get yet.

    Args:
        inputs: those of the trial's Job.
        revision: the value of the annotation that skips the trial.
        rejection: the stored message of its hold, if it has failed before.
        fallback: the Cinder with its running image, through which other edits apply after a rejection.
    """

    image: Image
    inputs: list[object]
    revision: str
    rejection: str
    fallback: Cinder | None


def path_fault(cinder: Cinder, installed: str | None, target: str | None, phase: str | None) -> tuple[str, str] | None:
    """Return the reason and message if the declared release is refused. The other arguments are from the status."""
    declared = cinder.spec.open_stack_release
    reached = target if phase == "Migrating" else installed
    if not reached or declared == target:
        return None

    fault = upgrade_fault(reached, declared)
    if fault is None or fault[0] != DOWNGRADE:
        return fault

    version = cinder.spec.image.tag or cinder.spec.image.digest
    if cinder.metadata.annotations.get(FORCE_TAG) == version:
        return None

    advice = f"To go back if the schema and service versions allow it, add the annotation {FORCE_TAG}={version}"
    return DOWNGRADE, f"{fault[1]}. {advice}"


def candidate_of(
    cinder: Cinder, deployments: Sequence[JsonObject], sync: JsonObject | None, trial: JsonObject | None
) -> Candidate | None:
    """Return the declared image as a candidate if it must still pass its trial, or else None.

    `deployments`, `sync` and `trial` are the Cinder's own Deployments and Jobs.
    """
    image = cinder.spec.image
    running = images_in_effect(deployments)
    if not running:
        return None

    # An upgrade may have migrated the schema although every pod still has the previous image.
    is_abandoned = cinder.status.target_release not in (None, cinder.spec.open_stack_release)
    is_running = set(running) == {image.reference} and not is_abandoned
    is_synced = sync is not None and sync["spec"]["template"]["spec"]["containers"][0]["image"] == image.reference
    if is_running or is_synced:
        return None

    meta = cinder.metadata
    inputs: list[object] = [image.reference, meta.generation, meta.annotations.get(PROBE_AT, "")]
    revision = f"image-{json_digest([image.reference])[:8]}"
    has_passed = trial and jobs.job_state(trial) == "complete" and jobs.input_hash(trial) == json_digest(inputs)
    if has_passed or not unless_forced(untested(revision), meta.annotations):
        return None

    held = stored_rejection(cinder.status, revision)
    rejection = held.message if held else ""
    return Candidate(image, inputs, revision, rejection, _fallback(cinder, running) if rejection else None)


def images_in_effect(deployments: Sequence[JsonObject]) -> dict[str, Image]:
    return {baseline.image.reference: baseline.image for baseline in map(baseline_of, deployments) if baseline}


def _fallback(cinder: Cinder, running: dict[str, Image]) -> Cinder | None:
    """Return the Cinder with its running image and installed release, or None if falling back is unsafe.

    An unfinished rollout must not advance, and a database that was restored for a downgrade must not be migrated.
    """
    installed = cinder.status.installed_release
    if len(running) > 1 or cinder.status.target_release:
        return None
    if installed is None or upgrade_fault(installed, cinder.spec.open_stack_release):
        return None

    [image] = running.values()
    spec = cinder.spec.model_copy(update={"image": image, "open_stack_release": installed})
    return cinder.model_copy(update={"spec": spec})
