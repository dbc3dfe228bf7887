"""Keep a volume service on its storage until new settings have passed their test, or a deleted backend is empty."""

from moorage.cinder import ceph
from moorage.cinder.types.backend import CinderBackend
from moorage.cinder.workload import names, storage_check
from moorage.cinder.workload.scripts import scripts_bundle
from moorage.cinder.workload.storage_check import Hold
from moorage.core.conditions import find
from moorage.core.edits import CHANGE_HELD_BACK, HeldChange
from moorage.openstack.kinds import JOB
from moorage.openstack.trial.run import leftover
from moorage.render.ini import read_ini
from moorage.runtime.children import Remove

from .manifests import labels
from .state import BackendState

_MOUNTED_FIELDS = {"cluster_name": "rbd_cluster_name", "user": "rbd_user", "pool": "rbd_pool"}


def storage_hold(state: BackendState) -> Hold | None:
    if held := missing_key(state):
        return Hold(CHANGE_HELD_BACK, held.message, change=held)

    cinder = state.cinder
    change = state.storage_change
    if cinder is None or change is None or state.baseline is None or change.new.secret == state.mounted_secret:
        return None

    # The service may still have the scripts of another release, whose exit codes differ.
    baseline = state.baseline.model_copy(update={"scripts": scripts_bundle(cinder).name})
    name = storage_check.job_name(names.volume_deployment(cinder.metadata.name, state.name))
    marks = labels(cinder, state.backend, storage_check.KEY_CHECK)
    job = storage_check.check_job(cinder, baseline, cinder.spec.volume.deployment, name, marks, change)
    return storage_check.hold(change, job, state.check)


def deletion_hold(state: BackendState) -> Hold | None:
    if state.removal is None or state.cinder is None or state.baseline is None:
        return None
    return state.removal.hold(state.cinder, state.baseline, state.empty_check)


def missing_key(state: BackendState) -> HeldChange | None:
    """Hold the edit of a running backend that has no usable key, as after a typo in the name of its Secret.

    A key that this generation did have was withdrawn instead, which stops the service.
    """
    if state.credentials.is_true or state.backend.spec.rbd is None or not state.mounted_files:
        return None

    before = find(state.stored, state.credentials.type)
    if before and before.is_true and before.observed_generation == state.backend.metadata.generation:
        return None

    message = f"the service keeps its previous settings: spec.rbd.keySecretRef: {state.credentials.message}"
    return HeldChange(state.credentials.reason, "", message, ("spec.rbd.keySecretRef",))


def backend_in_effect(state: BackendState) -> CinderBackend:
    """The backend with the pool or export of its mounted files."""
    spec = state.backend.spec
    files = {name: data.decode(errors="replace") for name, data in (state.mounted_files or {}).items()}
    options = read_ini(files.get("backend.conf", "")).get(state.name, {})

    if spec.rbd is not None and "ceph.conf" in files:
        mounted = {field: options[option] for field, option in _MOUNTED_FIELDS.items() if option in options}
        pool = spec.rbd.model_copy(update={**mounted, "monitors": ceph.monitors_in(files["ceph.conf"])})
        spec = spec.model_copy(update={"rbd": pool})
    elif spec.nfs is not None and "shares" in files:
        export = spec.nfs.mounted_as(files["shares"].strip(), options.get("nfs_mount_options", ""))
        spec = spec.model_copy(update={"nfs": export})

    return state.backend.model_copy(update={"spec": spec})


def remove_check_job(state: BackendState) -> tuple[Remove, ...]:
    return leftover(JOB, state.check.job, state.cinder.metadata.uid) if state.cinder else ()
