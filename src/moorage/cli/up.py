"""The `moorage up` command."""

from __future__ import annotations

import getpass
import sys
from typing import TYPE_CHECKING

import click

from moorage.cli import completers
from moorage.cli.machine_data import choose_data
from moorage.cli.options import allowed_networks_option, data_option, positive_seconds, probe_interval_option

if TYPE_CHECKING:
    from moorage.app.machine.run import UpOptions


@click.command("up")
@data_option
@click.option("--port", type=click.IntRange(0, 65535), default=0, help="Port of the API server; 0 picks a free one.")
@click.option("--history", default="5m", help="How far back watches can be resumed.")
@click.option("--log-level", default="warning", help="debug, info, warning or error.")
@click.option("--metrics-bind", default="", show_default=False, help="Address of /metrics, such as 127.0.0.1:8080.")
@probe_interval_option
@allowed_networks_option
@click.option(
    "--no-private-networks",
    is_flag=True,
    help="Forget the private networks of the previous start, which otherwise stay allowed.",
)
@click.option(
    "--image",
    multiple=True,
    metavar="NAME=FOLDER",
    help="An extra image, built from FOLDER/image.toml.",
    shell_complete=completers.paths,
)
@click.option(
    "--nfs-mount",
    multiple=True,
    metavar="SERVER:PATH=FOLDER",
    help="Where this host has mounted the export of an NFS CinderBackend.",
    shell_complete=completers.paths,
)
@click.option(
    "--publish",
    multiple=True,
    metavar="NAMESPACE/SERVICE[:PORT]=[ADDRESS:]PORT",
    help="Serve a Service on a host port, on 127.0.0.1 unless an address is given. Default: as last time.",
)
@click.option("--no-publish", is_flag=True, help="Publish nothing, and forget the ports of the previous start.")
@click.option("--detach", "-d", is_flag=True, help="Run in the background, and return once the machine is ready.")
@click.option("--print-unit", is_flag=True, help="Print a systemd unit that runs this command, and exit.")
def command(
    data: str,
    port: int,
    history: str,
    log_level: str,
    metrics_bind: str,
    probe_interval: str,
    federation_metadata_allow_cidrs: str,
    no_private_networks: bool,
    image: tuple[str, ...],
    nfs_mount: tuple[str, ...],
    publish: tuple[str, ...],
    no_publish: bool,
    detach: bool,
    print_unit: bool,
) -> None:
    """Run everything on one machine, without Kubernetes.

    Starts an API server, the controllers, and a node that runs pods as local processes. The first line of output is
    `kubeconfig: PATH`, printed once the server is ready. Ctrl-C or `moorage down` shuts down gracefully.

    With --detach, the log is up.log in the data directory, and a machine that is already running is left as it is.

    Example:  moorage up --data /var/lib/moorage
    """
    from moorage.app.machine.detach import start_detached
    from moorage.app.machine.prerequisites import warn_about_machine
    from moorage.app.machine.run import UpOptions, extra_images, nfs_mounts, run_machine
    from moorage.app.machine.systemd import unit
    from moorage.app.operator import allowed_networks
    from moorage.core.durations import parse_duration
    from moorage.core.errors import InputError
    from moorage.node.network.publish import parse_publications

    try:
        seconds = parse_duration(history)
    except ValueError as error:
        raise InputError("--history", str(error)) from error
    if seconds < 0:
        raise InputError("--history", "is negative", "Write it like 5m")
    if publish and no_publish:
        raise InputError("--no-publish", "contradicts --publish", "Give only one of them")
    if federation_metadata_allow_cidrs and no_private_networks:
        raise InputError("--no-private-networks", "contradicts --allow-private-networks", "Give only one of them")

    source = click.get_current_context().get_parameter_source("federation_metadata_allow_cidrs")
    keep_allowed = source is click.core.ParameterSource.DEFAULT and not no_private_networks
    allowed = allowed_networks(federation_metadata_allow_cidrs)
    images = extra_images(image or ())
    folder = choose_data(data, follow_kubeconfig=False)
    mounts = nfs_mounts(nfs_mount)
    published = parse_publications(publish)
    keep = not (publish or no_publish)
    interval = positive_seconds("--probe-interval", probe_interval)
    options = UpOptions(
        folder, port, seconds, log_level, allowed, images, metrics_bind, mounts, published, keep, interval, keep_allowed
    )

    if print_unit:
        click.echo(unit(_foreground_command(options), getpass.getuser()), nl=False)
    elif detach:
        if status := start_detached(folder, _foreground_command(options), lambda line: click.echo(line, err=True)):
            raise click.exceptions.Exit(status)
        click.echo(f"kubeconfig: {folder / 'kubeconfig'}")
    else:
        warn_about_machine(folder)
        run_machine(options)


def _foreground_command(options: UpOptions) -> list[str]:
    """The command with this interpreter and these options. Paths are absolute, because it is started in `/`."""
    context = click.get_current_context()
    argv = [sys.executable, "-P", "-m", "moorage.cli", "up", f"--data={options.data}"]
    resolved: dict[str, list[object]] = {
        "data": [],
        "detach": [],
        "print_unit": [],
        "image": [f"{item.names[0]}={item.folder}" for item in options.images],
        "nfs_mount": [f"{share}={folder}" for share, folder in options.nfs_mounts.items()],
        "publish": [str(item) for item in options.publications],
    }
    for option in context.command.params:
        name = option.name or ""
        if context.get_parameter_source(name) is not click.core.ParameterSource.COMMANDLINE:
            continue
        for value in resolved.get(name, [context.params[name]]):
            argv.append(option.opts[0] if value is True else f"{option.opts[0]}={value}")

    return argv
