"""Choose the data directory of a command that was given no `--data`, or the cluster that it means instead."""

from pathlib import Path

import click

from moorage.cli import completers
from moorage.cli.options import data_directory, stacked
from moorage.cli.output import print_note, print_warning
from moorage.core.errors import InputError

cluster_options = stacked(
    click.option("--kubeconfig", help="Use the cluster of this kubeconfig.", shell_complete=completers.paths),
    click.option("--context", help="Use the cluster of this context."),
)


def means_cluster(kubeconfig: str | None, context: str | None) -> bool:
    """Whether the options name a cluster. The variable KUBECONFIG does not, because a machine's users set it too."""
    if kubeconfig is None and context is None:
        return False
    if not (kubeconfig or context):
        raise click.UsageError("--kubeconfig or --context is empty")
    if _has_data_option():
        raise click.UsageError("Give either --data for one machine, or --kubeconfig or --context for a cluster")
    return True


def _has_data_option() -> bool:
    return click.get_current_context().get_parameter_source("data") is not click.core.ParameterSource.DEFAULT


def choose_data(text: str, *, follow_kubeconfig: bool) -> Path:
    """Resolve `--data`, or raise InputError if the command could mean two existing machines.

    The kubeconfig decides only while the default directory does not exist, because scripts may rely on the default.
    Commands that create a machine never follow it. Otherwise a script's `up` and `down` would stop the other machine.
    """
    from moorage.app.machine.data_lock import data_flag
    from moorage.app.machine.lookup import machine_of

    folder = data_directory(text)
    if _has_data_option():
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
