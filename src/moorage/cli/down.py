"""The `moorage down` command."""

import click

from moorage.cli.machine_data import choose_data
from moorage.cli.options import data_option, positive_seconds


@click.command("down")
@data_option
@click.option("--timeout", default="5m", help="How long to wait, such as 90s or 5m.")
def command(data: str, timeout: str) -> None:
    """Stop one-machine mode and keep its data.

    Returns once the pods have stopped. Succeeds if nothing is running.

    Without --data, it uses the machine of the current kubeconfig. It refuses if the default directory holds another.

    Example:  moorage down --data /var/lib/moorage
    """
    from moorage.app.machine.down import stop_machine

    folder = choose_data(data, follow_kubeconfig=True)
    stopped = stop_machine(folder, positive_seconds("--timeout", timeout))
    click.echo(f"stopped {folder}" if stopped else f"nothing is running on {folder}")
