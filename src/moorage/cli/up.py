"""The `moorage up` command."""

from __future__ import annotations

from pathlib import Path

import click

from moorage.cli.options import (
    allowed_networks_option,
)


@click.command("up")
@click.option("--data", default="~/.local/share/moorage", help="Directory for the database, keys, volumes and logs.")
@click.option("--port", type=click.IntRange(0, 65535), default=0, help="Port of the API server; 0 picks a free one.")
@click.option("--history", default="5m", help="How far back watches can be resumed.")
@click.option("--log-level", default="warning", help="debug, info, warning or error.")
@click.option("--metrics-bind", default="", show_default=False, help="Address of /metrics, such as 127.0.0.1:8080.")
@allowed_networks_option
@click.option("--image", multiple=True, metavar="NAME=FOLDER", help="An extra image, built from FOLDER/image.toml.")
@click.option(
    "--nfs-mount",
    multiple=True,
    metavar="SERVER:PATH=FOLDER",
    help="Where this host has mounted the export of an NFS CinderBackend.",
)
@click.option(
    "--publish",
    multiple=True,
    metavar="NAMESPACE/SERVICE[:PORT]=[ADDRESS:]PORT",
    help="Serve a Service on a host port, on 127.0.0.1 unless an address is given.",
)
def command(
    data: str,
    port: int,
    history: str,
    log_level: str,
    metrics_bind: str,
    federation_metadata_allow_cidrs: str,
    image: tuple[str, ...],
    nfs_mount: tuple[str, ...],
    publish: tuple[str, ...],
) -> None:
    """Run everything on one machine, without Kubernetes.

    Starts an API server, the controllers, and a node that runs pods as local processes. The first line of output is
    `kubeconfig: PATH`, printed once the server is ready. Ctrl-C shuts down gracefully.

    Example:  moorage up --data /var/lib/moorage
    """
    from moorage.app.machine import UpOptions, extra_images, nfs_mounts, run_machine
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
    if not data.strip():
        raise InputError("--data", "is empty", "Name a folder")
    allowed = allowed_networks(federation_metadata_allow_cidrs)
    images = extra_images(image or ())
    folder, mounts = Path(data).expanduser().resolve(), nfs_mounts(nfs_mount)
    published = parse_publications(publish)
    run_machine(UpOptions(folder, port, seconds, log_level, allowed, images, metrics_bind, mounts, published))
