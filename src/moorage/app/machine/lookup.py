"""Find the data directory of the machine that a kubeconfig belongs to."""

from __future__ import annotations

import contextlib
import os
from pathlib import Path

from moorage.app.machine.data_lock import LOCK
from moorage.core.errors import InputError
from moorage.kube.config import kubeconfig_paths, load_kubeconfig

_CONTEXT = "moorage"


def machine_of(kubeconfig: str | None = None, context: str | None = None) -> Path | None:
    """Return None unless the context's server is a machine whose own kubeconfig file is in use. A copy is not."""
    for path in kubeconfig_paths(kubeconfig, os.environ):
        file = Path(os.path.realpath(path))

        with contextlib.suppress(InputError, OSError):
            is_in_data = file.name == "kubeconfig" and os.access(file.parent / LOCK, os.R_OK)
            if is_in_data and load_kubeconfig(file, _CONTEXT).server == load_kubeconfig(kubeconfig, context).server:
                return file.parent

    return None
