"""Test a changed Ceph key in a Job, so that one that Ceph rejects does not replace one that still works.

The Job runs where the service does, because the operator may have no route to Ceph. It tries both keys, and fails only
if the new one does not work and the running one is not rejected either.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Final

from moorage.cinder.types.service import Cinder
from moorage.core.conditions import Condition
from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, controlled_by, is_terminating
from moorage.core.outcome import Stalled, Waiting
from moorage.openstack import jobs
from moorage.openstack.kinds import JOB
from moorage.openstack.pods import manage_template, secret_volume
from moorage.openstack.types import Deployment
from moorage.runtime.children import Create, Remove
from moorage.runtime.projection import rolled_out

from . import names, pods
from .baseline import Baseline
from .diagnosis import PodReport

KEY_CHECK: Final = "key-check"
"""The component of the Job's pods."""
CHECKING_KEY: Final = "CheckingCephKey"
KEY_HELD_BACK: Final = "CephKeyHeldBack"
_REASONS: Final = jobs.JobReasons(running=CHECKING_KEY, failed=KEY_HELD_BACK, poll=jobs.MAX_POLL)
_DIRECTORY: Final = "/etc/ceph-keys"


@dataclass(frozen=True, slots=True)
class KeyFiles:
    """A Secret, and its data keys with ceph.conf and with the keyring of one user."""

    secret: str
    config: str = "ceph.conf"
    keyring: str = "keyring"


@dataclass(frozen=True, slots=True)
class KeyChange:
    """A key that must be tested before it replaces the running one.

    Args:
        path: the field with the Ceph settings, for messages.
        failure: why the Job's pod failed or cannot run.
    """

    path: str
    new: KeyFiles
    running: KeyFiles
    now: datetime
    failure: str | None = None


@dataclass(frozen=True, slots=True)
class Hold:
    """The service keeps its running key for now. `action` is the write that advances the test, if any."""

    reason: str
    message: str
    action: Create | Remove | None = field(default=None, repr=False)


def job_name(deployment: str) -> str:
    return names.bounded(f"{deployment}-{KEY_CHECK}")


def may_work(deployment: JsonObject, report: PodReport) -> bool:
    """Whether a service may be running with a valid key. Otherwise a new key has nothing to break, and needs no test.

    A pod that is merely being replaced counts as running, or any restart would let a rejected key in.
    """
    diagnosis = report.diagnosis
    if diagnosis is None:
        return rolled_out(deployment) or report.failure is None
    never_started = diagnosis.held_back and diagnosis.reason != "ServiceStarting"
    return diagnosis.reason != "CephAuthenticationFailed" and not never_started


def key_check_job(
    cinder: Cinder,
    baseline: Baseline,
    settings: Deployment | None,
    name: str,
    labels: Mapping[str, str],
    change: KeyChange,
) -> JsonObject:
    """Build the Job, with the placement in the service's `settings`."""
    keys = [
        secret_volume(role, f"{_DIRECTORY}/{role}", files.secret, {"ceph.conf": files.config, "keyring": files.keyring})
        for role, files in (("new", change.new), ("running", change.running))
    ]
    instance = pods.instance_of(cinder, baseline)
    if instance.jobs is not None:  # the nodes for Jobs may have no route to Ceph
        unplaced = instance.jobs.model_copy(update=dict.fromkeys(("node_selector", "tolerations", "affinity")))
        instance = replace(instance, jobs=unplaced)
    template = manage_template(instance, pods.with_defaults(settings), [*pods.volumes(baseline), *keys], ())
    del template["spec"]["initContainers"]  # the database is not needed
    command = pods.script("check_key.py", change.path, *(volume.path for volume in keys))
    template["spec"]["containers"][0] |= {"name": KEY_CHECK, "command": command, "env": []}
    template["metadata"]["labels"] = {**template["metadata"]["labels"], **labels}
    manifest = jobs.job(instance, KEY_CHECK, [json_digest(template)], template)
    manifest["metadata"]["name"] = name
    manifest["metadata"]["labels"] |= labels
    manifest["spec"] |= {"backoffLimit": 0, "activeDeadlineSeconds": 300}
    return manifest


def hold(change: KeyChange, desired: JsonObject, live: JsonObject | None, reported: Condition | None) -> Hold | None:
    """Return None once the new key may be used. `reported` is the stored condition that shows the hold."""
    step = jobs.next_step(desired, live, _REASONS, change.now, change.failure)
    if step is None:
        return None
    action = step if isinstance(step, Create | Remove) else None
    subject = f'the new key in Secret "{change.new.secret}"'
    held = f"the service keeps its key instead of {subject}"
    if change.failure and not isinstance(step, Remove):  # a Job that is being removed may have tested another key
        return Hold(KEY_HELD_BACK, f"{held}: {change.failure}. The test is repeated every minute", action)
    if isinstance(step, Waiting | Stalled) and step.reason == KEY_HELD_BACK:
        return Hold(KEY_HELD_BACK, f"{held}: {step.message}")
    if reported is not None and reported.reason == KEY_HELD_BACK and subject in reported.message:
        return Hold(KEY_HELD_BACK, reported.message, action)  # a retry does not clear the verdict
    return Hold(CHECKING_KEY, f'Job "{desired["metadata"]["name"]}" is testing {subject}', action)


def remove_job(cinder: Cinder, live: JsonObject | None) -> list[Remove]:
    """Delete the Job once no key waits, so that its verdict is never applied to a later change."""
    if live is None or is_terminating(live) or not controlled_by(live, cinder.metadata.uid):
        return []
    return [Remove(JOB, live)]
