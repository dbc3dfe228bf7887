"""Build the shell commands of repairs. Names from the cloud stay text."""

import json
import shlex
from typing import Final

from moorage.cinder.audit.images import Image
from moorage.cinder.audit.snapshot import Client
from moorage.cinder.audit.volume import Volume
from moorage.core.meta import JsonObject

TRASH_PERIOD: Final = "7 days"
"""Without a period, a backend with deferred deletion would empty the trash within a minute."""


def cloud_option(client: Client) -> list[str]:
    return [f"--os-cloud={client.cloud}"] if client.cloud else []


def openstack(client: Client, *words: str) -> str:
    return shlex.join(["openstack", *cloud_option(client), *words])


def volume_action(client: Client, volume: Volume, body: JsonObject) -> str:
    """Send a request that `openstack` lacks. The token passes through a pipe, so that no process list shows it."""
    token = openstack(client, "token", "issue", "-f", "value", "-c", "id")
    curl = ["curl", "-fsS", *client.curl_options, "-H", "@-", "-H", "Content-Type: application/json"]
    curl += ["-d", json.dumps(body), f"{client.url}/volumes/{volume.id}/action"]
    return f"{token} | sed 's/^/X-Auth-Token: /' | {shlex.join(curl)}"


def rbd(image: Image, *words: str) -> list[str]:
    """Build an `rbd` command, preceded by a check that the shell reaches the image's Ceph cluster.

    The administrator's shell may lead to another cluster that has the same pool and image.
    """
    is_its_cluster = f'test "$(ceph fsid)" = {shlex.quote(image.store.fsid)}'
    return [_check(is_its_cluster, "wrong Ceph cluster"), shlex.join(["rbd", *words])]


def trash(image: Image) -> list[str]:
    """Build the commands that move an image to Ceph's trash, after checking that it is closed and has no clones.

    Ceph also trashes an image that is open or has clones, and either can begin after the audit.
    """
    path = shlex.quote(image.path)
    check_cluster, move = rbd(image, "trash", "mv", "--expires-at", TRASH_PERIOD, image.path)
    check_closed = _check(f"rbd status {path} | grep -q 'Watchers: none'", "it may be open")
    check_clones = _check(f'clones=$(rbd children --all {path}) && test -z "$clones"', "it may have clones")
    return [check_cluster, check_closed, check_clones, move]


def _check(condition: str, obstacle: str) -> str:
    return f"({condition} || ! echo 'stopped: {obstacle}')"
