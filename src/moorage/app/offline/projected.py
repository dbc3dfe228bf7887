"""Render configuration files with secrets masked for `diff`, and load `--document` files for `render`."""

import secrets
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from moorage.core.digest import concealed_digest
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, namespaced_key
from moorage.core.redaction import redacted_file
from moorage.process.files import LARGE_FILE, read_failure, read_limited

if TYPE_CHECKING:
    from moorage.kube.client import Client

_KEY = secrets.token_bytes(32)
"""Random per run, so that a digest in a CI log cannot be attacked with a dictionary."""


def digest(value: str) -> str:
    return f"<digest {concealed_digest(value, _KEY)}>"


def documents(given: Iterable[str]) -> dict[str, bytes]:
    """Read `URL=FILE` options into content by URL."""
    found: dict[str, bytes] = {}
    for entry in given:
        url, equal, file = entry.partition("=")
        if not equal or "://" not in url:
            raise InputError(f"--document {entry}", "is not URL=FILE", "Write --document https://idp/metadata=FILE")
        try:
            found[url] = read_limited(Path(file), LARGE_FILE)
        except OSError as error:
            raise InputError(file, read_failure(error), "Name a readable file") from error
    return found


async def rendered(client: Client, objects: Sequence[JsonObject]) -> dict[str, str]:
    """Render the objects' files, using the cluster's Secrets where the input has none, with secrets masked."""
    from moorage.app.systems import KINDS
    from moorage.cinder.offline import render as render_cinder
    from moorage.keystone.offline import render as render_keystone
    from moorage.kube import resources

    ours = {kind.kind for kind in KINDS}
    mine = [obj for obj in objects if obj["kind"] in ours]
    given = {(obj["kind"], namespaced_key(obj)): obj for obj in objects if obj["kind"] in ("Secret", "ConfigMap")}
    for namespace in sorted({namespaced_key(obj).namespace for obj in mine}):
        for resource in (resources.SECRETS, resources.CONFIG_MAPS):
            for item in (await client.list(resource, namespace)).items:
                given.setdefault((resource.kind, namespaced_key(item)), {**item, "kind": resource.kind})
    result = render_keystone(mine, given.values()) + render_cinder(mine, given.values())
    return {"/".join(name): concealed(data.decode(errors="replace"), name[-1]) for name, data in result.files.items()}


def concealed(text: str, name: str = "") -> str:
    """Replace secret values, or a whole secret file, with digests."""
    return redacted_file(name, text, digest)
