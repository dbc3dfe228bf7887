"""Choose the data directory of a command that was given no `--data`."""

from pathlib import Path

import click

from moorage.cli.options import data_directory
from moorage.cli.output import print_note, print_warning
from moorage.core.errors import InputError


def choose_data(text: str, *, follow_kubeconfig: bool) -> Path:
    """Resolve `--data`, or raise InputError if the command could mean two existing machines.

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

    if not follow_kubeconfig:
        print_warning(f"using the default directory {folder}. For the kubeconfig's machine, add {data_flag(current)}")
        return folder

    if folder.exists():
        why = f"is needed, because the default directory is {folder}, but the kubeconfig's machine is {current}"
        raise InputError("--data", why, f"Add {data_flag(current)} or {data_flag(folder)}")

    print_note(f"using {current}, the machine of the current kubeconfig")
    return current
