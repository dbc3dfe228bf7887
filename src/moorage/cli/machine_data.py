"""Choose the data directory of a command that was given no `--data`."""

from __future__ import annotations

from pathlib import Path

import click

from moorage.cli.options import data_directory
from moorage.cli.output import print_note, print_warning


def choose_data(text: str, *, follow_kubeconfig: bool) -> Path:
    """Resolve `--data`, and report which directory is used if the kubeconfig belongs to another machine.

    The kubeconfig decides only while the default directory does not exist, because scripts may rely on the default.
    Commands that create a machine never follow it. Otherwise a script's `up` and `down` would stop the other machine.
    """
    from moorage.app.machine.data_lock import data_flag
    from moorage.app.machine.lookup import machine_of

    folder = data_directory(text)
    if click.get_current_context().get_parameter_source("data") is not click.core.ParameterSource.DEFAULT:
        return folder

    current = machine_of()
    if current is None or current == folder:
        return folder

    if follow_kubeconfig and not folder.exists():
        print_note(f"using {current}, the machine of the current kubeconfig")
        return current

    print_warning(f"using the default directory {folder}. For the kubeconfig's machine, add {data_flag(current)}")
    return folder
