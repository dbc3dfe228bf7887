"""Create and update Secrets from files."""

import base64
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from moorage.app.connection.selection import Named, read
from moorage.app.resources.apply_ownership import has_manifest
from moorage.core.errors import InputError, RefusedError
from moorage.core.masked_text import refuse_masked
from moorage.kube.client import Client
from moorage.kube.errors import AlreadyExists, NotFound
from moorage.kube.resources import NAMESPACES
from moorage.process.files import SMALL_FILE, FileTooLarge, read_failure, read_limited


def read_values(files: Sequence[str], literals: Sequence[str]) -> dict[str, str]:
    """Return a Secret's encoded data, or raise InputError. The messages contain no value."""
    if not all("=" in item for item in literals):
        raise InputError("--from-literal", "is not KEY=VALUE", "Write it like username=admin")
    entries = [(key, value.encode()) for key, value in (item.split("=", 1) for item in literals)]
    entries += [entry for item in files for entry in _file_entries(item)]
    if not entries:
        raise InputError("Secret", "has no values", "Give --from-file or --from-literal")
    data: dict[str, str] = {}
    for key, value in entries:
        if not re.fullmatch(r"[-._a-zA-Z0-9]+", key):
            raise InputError("Secret", "a key is not valid", "Use letters, digits, '-', '_' and '.', as in KEY=PATH")
        if key in data:
            raise InputError(f"key {key}", "is given twice", "Rename one with KEY=PATH")
        refuse_masked({"kind": "Secret", "data": {key: value.decode(errors="replace")}})
        data[key] = base64.b64encode(value).decode()
    return data


def _file_entries(item: str) -> Iterator[tuple[str, bytes]]:
    key, _, name = item.partition("=") if "=" in item else ("", "", item)
    option = f"--from-file {item}"
    path = Path(name)
    if not name or (name == "-" and not key):
        raise InputError(option, "needs a key and a path", "Write it like password=./file, or password=- for a pipe")
    try:
        if not key and path.is_dir():
            found = [(file.name, read_limited(file, SMALL_FILE)) for file in sorted(path.iterdir()) if file.is_file()]
        else:
            found = [(key or path.name, read_limited(sys.stdin.buffer if name == "-" else path, SMALL_FILE))]
    except FileTooLarge as error:
        raise InputError(option, read_failure(error), "Name a file that fits in a Secret") from None
    except OSError as error:
        raise InputError(option, read_failure(error), "Name a readable file") from None
    if not any(value for _, value in found):  # a failed command in a pipe must not erase a working key
        raise InputError(option, "is empty", "Check the file, or the command that writes it")
    yield from found


async def create_secret(client: Client, named: Named, data: Mapping[str, str], *, create_namespace: bool) -> None:
    """Create a Secret, or raise RefusedError if it exists."""
    namespace, name = named.key
    if create_namespace:
        with suppress(AlreadyExists):
            await client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}})
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": namespace}}
    try:
        await client.create(named.resource, {**secret, "data": dict(data)})
    except AlreadyExists:
        raise RefusedError(str(named), "already exists", "Change it with `moorage secret update`") from None
    except NotFound:
        raise RefusedError(f"namespace {namespace}", "does not exist", "Add --create-namespace") from None


class Update(NamedTuple):
    """`keys` has the keys that were `changed`, `added` and `removed`."""

    keys: Mapping[str, list[str]]
    has_manifest: bool


async def update_secret(client: Client, named: Named, data: Mapping[str, str], *, prune: bool) -> Update:
    """Change a Secret in one write, so that no controller sees it without a key."""
    secret = await read(client, named)
    before = secret.get("data") or {}
    after = dict(data) if prune else {**before, **data}
    await client.replace(named.resource, {**secret, "data": after})
    keys = {
        "changed": sorted(key for key in after.keys() & before.keys() if after[key] != before[key]),
        "added": sorted(after.keys() - before.keys()),
        "removed": sorted(before.keys() - after.keys()),
    }
    return Update(keys, has_manifest(secret))
