"""Keep a volume or backup service that is no longer declared, until a Job finds that nothing is stored there.

The Job reads Cinder's database, so its count is current, and it also works while the service is down.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from moorage.cinder.scripts.monitors.stored_data import BACKUPS
from moorage.cinder.types.service import Cinder
from moorage.core.digest import json_digest
from moorage.core.edits import CHANGE_HELD_BACK, HeldChange
from moorage.core.gate import Decision
from moorage.core.meta import JsonObject
from moorage.openstack.trial.job import trial_job
from moorage.openstack.trial.run import Run
from moorage.schema.status import GatedStatus, stored_rejection

from . import names, pods
from .baseline import Baseline
from .scripts import scripts_bundle
from .storage_check import CHECKING_STORAGE, Hold

EMPTY_CHECK: Final = "empty-check"
"""The component of the Job's pods."""
NOT_EMPTY: Final = "NotEmpty"
_WAITS: Final = "the deletion waits, and the service keeps running, until no volume is left on the backend"
_KEEPS: Final = "the backup service keeps running with its removed target until no backup is left"


def revision_of(uid: str) -> str:
    """Return the value of the annotation that forces the removal of the backend or backup Deployment with this UID."""
    return f"removal-{json_digest([uid])[:8]}"


def job_name(deployment: str) -> str:
    return names.bounded(f"{deployment}-{EMPTY_CHECK}")


@dataclass(frozen=True, slots=True)
class Removal:
    """The removal of a service, while it is not forced.

    Args:
        owner: the backend's host, or BACKUPS.
        labels: those of the Job and its pod.
        status: has the result of an earlier Job.
        refusal: why the API server refused the Job.
    """

    owner: str
    job_name: str
    labels: Mapping[str, str]
    revision: str
    now: datetime
    status: GatedStatus = field(repr=False)
    refusal: str = ""

    def hold(self, cinder: Cinder, baseline: Baseline, run: Run) -> Hold | None:
        """Return None once the service may be stopped."""
        stored = stored_rejection(self.status, self.revision)
        step = run.advance(self._job(cinder, baseline), self.now, was_rejected=stored is not None)
        if step.decision is Decision.ROLL_OUT:
            return None

        is_backup = self.owner == BACKUPS
        message = stored.message if stored else ""
        if cause := self.refusal or step.cause:
            fix = "Declare the target again, or delete them" if is_backup else "Move or delete them"
            message = f"{_KEEPS if is_backup else _WAITS}: {cause}. {fix}. They are counted again every minute"

        if not message:
            counted = "backups" if is_backup else "volumes"
            return Hold(CHECKING_STORAGE, f'Job "{self.job_name}" is counting the {counted}', step.writes)

        fields = ("spec.backup",) if is_backup else ()
        return Hold(CHANGE_HELD_BACK, message, step.writes, HeldChange(NOT_EMPTY, self.revision, message, fields))

    def _job(self, cinder: Cinder, baseline: Baseline) -> JsonObject:
        # The service may still have the scripts of a release without this one.
        baseline = baseline.model_copy(update={"scripts": scripts_bundle(cinder).name})

        template = pods.manage_template(cinder, baseline, ())
        del template["spec"]["initContainers"]  # the script reports a database that is down
        template["spec"]["containers"][0] |= {"name": EMPTY_CHECK, "command": pods.script("check_empty.py", self.owner)}
        template["metadata"]["labels"] = {**template["metadata"]["labels"], **self.labels}

        manifest = trial_job(cinder.instance, EMPTY_CHECK, [self.revision, json_digest(template)], template)
        manifest["metadata"]["name"] = self.job_name
        manifest["metadata"]["labels"] |= self.labels
        return manifest
