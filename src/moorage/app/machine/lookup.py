"""Find the machine that a command applies to."""

import contextlib
import os
from pathlib import Path

from moorage.app.machine import DEFAULT_DATA
from moorage.app.machine.data_lock import LOCK
from moorage.app.machine.state import State, process_in
from moorage.core.errors import InputError
from moorage.kube.config import kubeconfig_paths, load_kubeconfig

_CONTEXT = "moorage"


def choose_kubeconfig(kubeconfig: str | None, context: str | None) -> str | None:
    """Return the kubeconfig to use, or None for the usual lookup.

    This falls back to the running default machine, unless anything suggests that another server is meant.
    """
    if kubeconfig is not None or context is not None or os.environ.keys() & {"KUBECONFIG", "KUBERNETES_SERVICE_HOST"}:
        return kubeconfig

    data = Path(os.path.expanduser(DEFAULT_DATA))
    with contextlib.suppress(OSError):
        (usual,) = kubeconfig_paths(None, os.environ)
        if not (usual.is_symlink() or usual.exists()) and process_in(data, State.RUNNING) is not None:
            return str(data / "kubeconfig")

    return None


def machine_of(kubeconfig: str | None = None, context: str | None = None) -> Path | None:
    """Return None unless the context's server is a machine whose own kubeconfig file is in use. A copy is not."""
    kubeconfig = choose_kubeconfig(kubeconfig, context)
    for path in kubeconfig_paths(kubeconfig, os.environ):
        file = Path(os.path.realpath(path))

        with contextlib.suppress(InputError, OSError):
            is_in_data = file.name == "kubeconfig" and os.access(file.parent / LOCK, os.R_OK)
            if is_in_data and load_kubeconfig(file, _CONTEXT).server == load_kubeconfig(kubeconfig, context).server:
                return file.parent

    return None
