"""The options and the connection of the commands that read any Cinder through its API."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

import click

from moorage.cli.options import positive_seconds
from moorage.cli.output import print_stderr

if TYPE_CHECKING:
    from moorage.cinder.audit.collect import Collector

_TIMEOUT: Final = 120
"""Seconds per request. Cinder itself waits 60 for a service that does not respond."""
_LONGEST: Final = timedelta(days=36500).total_seconds()

compare_storage_option = click.option(
    "--compare-storage",
    is_flag=True,
    help="Also compare the database with the storage, which most repairs need. This opens every image, so it is slow.",
)
stuck_after_option = click.option(
    "--stuck-after",
    default="1h",
    metavar="DURATION",
    help="An operation counts as stuck once it has run for this long.",
)


@contextmanager
def open_collector(os_cloud: str | None, stuck_after: str, *, quiet: bool) -> Iterator[Collector]:
    from moorage.cinder.audit.api import VolumeApi
    from moorage.cinder.audit.collect import Collector
    from moorage.cinder.audit.snapshot import Client, Snapshot
    from moorage.openstack.clouds.credentials import open_cloud

    def show_progress(line: str) -> None:
        if not quiet:
            print_stderr(line)

    limit = timedelta(seconds=min(positive_seconds("--stuck-after", stuck_after), _LONGEST))
    with open_cloud(os_cloud, _TIMEOUT) as region:
        api = VolumeApi(region)
        client = Client(os_cloud or "", api.url, api.curl_options)
        yield Collector(api, Snapshot(datetime.now(UTC), limit, client=client), show_progress)
