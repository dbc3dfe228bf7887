"""Keep a volume service on its running Ceph key until the new one has passed its test."""

from __future__ import annotations

from moorage.cinder.types.backend import CinderBackend
from moorage.cinder.workload import key_check, names
from moorage.cinder.workload.key_check import Hold
from moorage.core.conditions import find
from moorage.core.edits import CHANGE_HELD_BACK
from moorage.render.ini import read_ini
from moorage.runtime.children import Remove

from .manifests import labels
from .state import CONFIG_PROJECTED, BackendState

_MOUNTED_FIELDS = {"cluster_name": "rbd_cluster_name", "user": "rbd_user", "pool": "rbd_pool"}


def key_hold(state: BackendState) -> Hold | None:
    if edit_lacks_key(state):
        message = f"the service keeps its previous settings: spec.rbd.keySecretRef: {state.credentials.message}"
        return Hold(CHANGE_HELD_BACK, message)

    cinder = state.cinder
    change = state.key_change
    if cinder is None or change is None or state.baseline is None or change.new.secret == state.mounted_secret:
        return None
    name = key_check.job_name(names.volume_deployment(cinder.metadata.name, state.name))
    marks = labels(cinder, state.backend, key_check.KEY_CHECK)
    job = key_check.key_check_job(cinder, state.baseline, cinder.spec.volume.deployment, name, marks, change)
    return key_check.hold(change, job, state.key_job, find(state.stored, CONFIG_PROJECTED))


def edit_lacks_key(state: BackendState) -> bool:
    """Whether a running backend was edited and has no usable key, as after a typo in the name of its Secret.

    A key that this generation did have was withdrawn instead, which stops the service.
    """
    if state.credentials.is_true or state.backend.spec.rbd is None or not state.mounted_files:
        return False

    before = find(state.stored, state.credentials.type)
    return not (before and before.is_true and before.observed_generation == state.backend.metadata.generation)


def running_backend(state: BackendState) -> CinderBackend:
    """The backend with the Ceph user and pool of its mounted files, which may have been edited along with the key."""
    backend = state.backend
    rbd = state.backend.spec.rbd
    assert rbd is not None
    options = read_ini((state.mounted_files or {}).get("backend.conf", b"").decode(errors="replace")).get(
        state.name, {}
    )
    mounted = {field: options[option] for field, option in _MOUNTED_FIELDS.items() if option in options}
    spec = backend.spec.model_copy(update={"rbd": rbd.model_copy(update=mounted)})
    return backend.model_copy(update={"spec": spec})


def remove_key_job(state: BackendState) -> list[Remove]:
    return key_check.remove_job(state.cinder, state.key_job) if state.cinder else []
