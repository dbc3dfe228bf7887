"""Test changed storage settings or a changed Ceph key in a Job, so that ones that fail do not replace ones that work.

The Job runs where the service does, because the operator may have no route to the storage. It tries both versions.
If the new one leads to other storage, the Job also fails while that would strand volumes or backups.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from moorage.cinder.scripts.monitors.stored_data import BACKUPS
from moorage.cinder.types.backend import Nfs
from moorage.cinder.types.ceph import CephPool
from moorage.cinder.types.service import PROFILE, Cinder
from moorage.core.digest import json_digest
from moorage.core.edits import CHANGE_HELD_BACK, HeldChange
from moorage.core.gate import Decision, decide
from moorage.core.health import Result
from moorage.core.meta import JsonObject
from moorage.openstack.trial.job import on_service_nodes, trial_job
from moorage.openstack.trial.results import Outcome
from moorage.openstack.trial.run import Run
from moorage.openstack.types import Deployment
from moorage.openstack.workloads.pods import manage_template, secret_volume
from moorage.runtime.children import Create, Remove
from moorage.schema.model import Resource
from moorage.schema.status import GatedStatus, stored_rejection

from . import exports, names, pods
from .baseline import Baseline
from .diagnosis import PodReport

KEY_CHECK: Final = "key-check"
"""The component of the Job's pods."""
CHECKING_KEY: Final = "CheckingCephKey"
KEY_HELD_BACK: Final = "CephKeyHeldBack"
CHECKING_STORAGE: Final = "CheckingStorage"
STORAGE_HELD_BACK: Final = "StorageHeldBack"
HELD_BACK: Final = (KEY_HELD_BACK, STORAGE_HELD_BACK)
HOLD_REASONS: Final = (CHECKING_KEY, CHECKING_STORAGE, *HELD_BACK)
STRANDS_DATA: Final = "StrandsData"
_DIRECTORY: Final = "/etc/ceph-keys"
_TESTED_FIELDS: Final = ("monitors", "user", "pool", "server", "path", "mountOptions")
LOCATION_FIELDS: Final = ("monitors", "pool", "server", "path")
_MOVE_FIRST: Final = (
    "Revert the edit. To change the storage, attach the new one as another backend and move the volumes, or delete them"
)
_DELETE_FIRST: Final = "Revert the edit, or first delete the backups"


@dataclass(frozen=True, slots=True)
class Access:
    """A pool or an export, and the Secret with its files. `config` and `keyring` are data keys, for a pool.

    A stopped service has no Secret.
    """

    storage: CephPool | Nfs
    secret: str
    config: str = "ceph.conf"
    keyring: str = "keyring"


@dataclass(frozen=True, slots=True)
class StorageChange:
    """Settings that must be tested before they replace the running ones.

    Args:
        path: the field with the storage's settings.
        owner: the backend's host, or BACKUPS.
        revision: the value of the annotation that skips the test.
        host_mounts: the host's directory of each NFS export, in one-machine mode.
        refusal: why the API server refused the Job.
        status: has the earlier rejections.
        key_version: that of the Secret with the new key.
    """

    path: str
    owner: str
    new: Access
    running: Access
    has_new_key: bool
    revision: str
    now: datetime
    status: GatedStatus = field(repr=False)
    key_version: str
    host_mounts: Mapping[str, str] | None = None
    refusal: str = ""

    @property
    def settings(self) -> str:
        """A digest of the tested storage fields and the key's version.

        Unlike the revision, this ignores edits of other fields.
        """
        new = self.new.storage.model_dump(by_alias=True)
        return json_digest([[new.get(name) for name in _TESTED_FIELDS], self.key_version])[:16]

    @property
    def rejection(self) -> HeldChange | None:
        """The stored hold of this change, if it has failed a test before."""
        stored = stored_rejection(self.status, self.revision, self.settings)
        return stored if stored and stored.cause in (*HELD_BACK, STRANDS_DATA) else None

    @property
    def fields(self) -> tuple[str, ...]:
        """The paths of the fields that differ. Without any, there is nothing to test."""
        new = self.new.storage.model_dump(by_alias=True)
        running = self.running.storage.model_dump(by_alias=True)
        changed: list[str] = [name for name in _TESTED_FIELDS if name in new and new[name] != running.get(name)]
        if self.has_new_key:
            changed.append("keySecretRef")

        return tuple(f"{self.path}.{name}" for name in changed)

    @property
    def location_fields(self) -> tuple[str, ...]:
        """Those of the fields that may lead to other storage."""
        return tuple(path for path in self.fields if path.rpartition(".")[2] in LOCATION_FIELDS)

    @property
    def in_effect(self) -> dict[str, str]:
        """The running values of those fields, without the key."""
        running = self.running.storage.model_dump(by_alias=True)
        if "monitors" in running:
            running["monitors"] = ", ".join(running["monitors"])

        paths = {f"{self.path}.{name}": name for name in _TESTED_FIELDS if name in running}
        return {path: running[paths[path]] for path in self.fields if path in paths}

    def needs_test(self, report: PodReport) -> bool:
        """Whether the change must pass a test Job before it is rolled out.

        The monitor tests the running settings all the time, which may decide the change without a Job.
        """
        if not self.fields:
            return False
        if self.location_fields:  # a service that is down can have data too
            return True

        # Whether the server accepts or refuses a new key, it replaces a refused one.
        is_key_refused = report.diagnosis is not None and report.diagnosis.reason == "CephAuthenticationFailed"
        is_rotation = is_key_refused and self.fields == (f"{self.path}.keySecretRef",)

        current = Result.FAILED if is_key_refused or _never_started(report) else Result.PENDING
        decision = decide(current, Result.PENDING, was_rejected=bool(self.rejection), is_rotation=is_rotation)
        return decision is not Decision.ROLL_OUT


@dataclass(frozen=True, slots=True)
class Hold:
    """The service keeps its running settings for now.

    Args:
        writes: those that advance the test.
        change: None until the first test has a result.
    """

    reason: str
    message: str
    writes: tuple[Create | Remove, ...] = field(default=(), repr=False)
    change: HeldChange | None = None


def revision_of(resource: Resource, key_version: str) -> str:
    """Identify the declared settings by version, because a revision is public and must not reveal the key."""
    versions = [resource.metadata.uid, resource.metadata.generation, key_version]
    return f"storage-{json_digest(versions)[:8]}"


def job_name(deployment: str) -> str:
    return names.bounded(f"{deployment}-{KEY_CHECK}")


def _never_started(report: PodReport) -> bool:
    diagnosis = report.diagnosis
    return diagnosis is not None and diagnosis.held_back and diagnosis.reason != "ServiceStarting"


def check_job(
    cinder: Cinder,
    baseline: Baseline,
    settings: Deployment | None,
    name: str,
    labels: Mapping[str, str],
    change: StorageChange,
) -> JsonObject:
    """Build the Job, with the placement in the service's `settings`."""
    versions = {"new": change.new, "running": change.running}
    keys = [
        secret_volume(role, f"{_DIRECTORY}/{role}", item.secret, {"ceph.conf": item.config, "keyring": item.keyring})
        for role, item in versions.items()
        if isinstance(item.storage, CephPool) and item.secret
    ]

    instance = on_service_nodes(pods.instance_of(cinder, baseline))
    template = manage_template(instance, pods.with_defaults(settings), [*pods.volumes(baseline), *keys], ())
    del template["spec"]["initContainers"]  # most changes do not need the database

    new, running = (_argument(role, item, change.host_mounts) for role, item in versions.items())
    [container] = template["spec"]["containers"]
    if change.location_fields:
        running["owner"] = change.owner
    else:
        container["env"] = []

    command = pods.script("check_storage.py", change.path, json.dumps(new), json.dumps(running))
    container |= {"name": KEY_CHECK, "command": command}
    template["metadata"]["labels"] = {**template["metadata"]["labels"], **labels}

    shares = {item.storage.share for item in versions.values() if isinstance(item.storage, Nfs)}
    if change.host_mounts is not None:
        exports.add_host_mounts(
            template, None, {share: path for share, path in change.host_mounts.items() if share in shares}
        )
    elif shares:
        exports.allow_mounting(template)

    manifest = trial_job(instance, KEY_CHECK, [json_digest(template)], template)
    manifest["metadata"]["name"] = name
    manifest["metadata"]["labels"] |= labels
    return manifest


def _argument(role: str, access: Access, host_mounts: Mapping[str, str] | None) -> JsonObject:
    storage = access.storage
    if isinstance(storage, CephPool):
        pool = {"directory": f"{_DIRECTORY}/{role}", "user": storage.user, "pool": storage.pool}
        return pool if access.secret else {"refusal": "the key of the stopped service is gone"}

    export = {"directory": exports.mount_point(storage.share), "share": storage.share}
    if host_mounts is None:
        return {**export, "options": storage.mount_options, "uid": PROFILE.uid}
    return export if storage.share in host_mounts else {"refusal": exports.one_machine_advice(storage.share)}


def hold(change: StorageChange, desired: JsonObject, run: Run) -> Hold | None:
    """Return None once the new settings may be used."""
    step = run.advance(desired, change.now, was_rejected=bool(change.rejection), has_new_credential=change.has_new_key)
    if step.decision is Decision.ROLL_OUT:
        return None

    subject = f"the change of {', '.join(change.fields)}"
    held = change.rejection
    if cause := change.refusal or step.cause:
        held = _rejection(change, f"the service keeps its settings instead of {subject}: {cause}", run)

    if held is None:
        reason = CHECKING_KEY if change.has_new_key else CHECKING_STORAGE
        return Hold(reason, f'Job "{desired["metadata"]["name"]}" is testing {subject}', step.writes)

    reason = CHANGE_HELD_BACK if held.cause == STRANDS_DATA else held.cause
    return Hold(reason, held.message, step.writes, held._replace(fields=change.fields, in_effect=change.in_effect))


def _rejection(change: StorageChange, message: str, run: Run) -> HeldChange:
    cause = KEY_HELD_BACK if change.has_new_key else STORAGE_HELD_BACK
    if run.outcome is Outcome.STRANDS_DATA:
        cause = STRANDS_DATA
        message += f". {_DELETE_FIRST if change.owner == BACKUPS else _MOVE_FIRST}"

    return HeldChange(cause, change.revision, f"{message}. The test is repeated every minute", rejects=change.settings)
