"""The `moorage up` command."""

import getpass
from functools import partial
from typing import Any

import click

from moorage.app.machine.remembered_options import NAMES, as_arguments
from moorage.cli import completers
from moorage.cli.machine_data import choose_data
from moorage.cli.options import allowed_networks_option, data_option, probe_interval_option
from moorage.core.errors import InputError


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
    help="Same as --forget allow-private-networks.",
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
    help="Serve a Service on a host port, on 127.0.0.1 unless an address is given.",
)
@click.option("--no-publish", is_flag=True, help="Same as --forget publish.")
@click.option(
    "--forget",
    type=click.Choice(NAMES),
    multiple=True,
    metavar="OPTION",
    help="Return a remembered option, such as metrics-bind, to its default. Repeatable.",
)
@click.option(
    "--exact/--no-exact",
    default=None,
    show_default=False,
    help="Use only the options of this command, or the remembered ones too.",
)
@click.option("--detach", "-d", is_flag=True, help="Run in the background, and return once the machine is ready.")
@click.option(
    "--print-unit", is_flag=True, help="Print a systemd unit with the given and remembered options, and exit."
)
@click.option("--refresh-images", is_flag=True, help="Rebuild the cached images with current packages, and exit.")
def command(
    data: str,
    forget: tuple[str, ...],
    no_private_networks: bool,
    no_publish: bool,
    exact: bool | None,
    detach: bool,
    print_unit: bool,
    refresh_images: bool,
    **values: Any,
) -> None:
    """Run everything on one machine, without Kubernetes.

    Starts an API server, the controllers, and a node that runs pods as local processes. The first line of output is
    `kubeconfig: PATH`, printed once the server is ready. Ctrl-C or `moorage down` shuts down gracefully.

    The machine remembers its options in options.json in the data directory. An option that you give again replaces
    all of its earlier values. A printed unit lists every option and has --exact, so removing an option turns it off.

    With --detach, the log is up.log in the data directory, and a machine that is already running is left as it is.

    Example:  moorage up --data /var/lib/moorage
    """
    import asyncio

    from moorage.app.machine.cached_images import refresh
    from moorage.app.machine.detach import start_detached
    from moorage.app.machine.prerequisites import warn_about_machine
    from moorage.app.machine.run import IMAGES, run_machine
    from moorage.app.machine.systemd import COMMAND, is_started_by_unit, unit
    from moorage.cli.up_options import for_unit, given_options, options_to_print, with_remembered

    folder = choose_data(data, follow_kubeconfig=False)
    given = given_options(folder, values)

    forgotten = {name: f"--forget={name}" for name in forget}
    if no_publish:
        forgotten["publish"] = "--no-publish"
    if no_private_networks:
        forgotten["allow-private-networks"] = "--no-private-networks"
    for name, flag in forgotten.items():
        if name in given:
            raise InputError(flag, f"contradicts --{name}", "Give only one of them")

    argv = [*COMMAND, f"--data={folder}"]
    replaced = set(NAMES) if exact else {*given, *forgotten}

    if refresh_images:
        if print_unit or detach:
            raise InputError("--refresh-images", "starts no machine and prints no unit", "Run it as a separate command")
        extra = with_remembered(folder, given, replaced).images
        asyncio.run(refresh((*extra, *IMAGES), click.echo))
    elif print_unit:
        argv += ["--exact", *as_arguments(options_to_print(folder, given, replaced))]
        click.echo(unit(argv, getpass.getuser()), nl=False)
    elif detach:
        argv += ["--exact" if exact else "--no-exact", *as_arguments(given), *forgotten.values()]
        desired = {name: given.get(name, []) for name in replaced}
        if status := start_detached(folder, argv, partial(click.echo, err=True), desired):
            raise click.exceptions.Exit(status)
        click.echo(f"kubeconfig: {folder / 'kubeconfig'}")
    else:
        warn_about_machine(folder)
        read_options = for_unit if exact is None and is_started_by_unit() else with_remembered
        run_machine(folder, partial(read_options, folder, given, replaced))
