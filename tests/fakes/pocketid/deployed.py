"""`python -m tests.fakes.pocketid.deployed`: run the fake in a pod until SIGTERM.

Like the real server, it reads HOST, PORT, APP_URL, ENCRYPTION_KEY and STATIC_API_KEY. The image sets
FAKE_POCKETID_VERSION. State is stored under `data` in the working directory, and loads only with the encryption key it
was written with. Version 3 migrates the data of version 2, which then cannot open it.
"""

from __future__ import annotations

import asyncio
import hashlib
import hmac
import os
import pickle
import signal
import socket
import sys
from dataclasses import fields
from pathlib import Path

from .fake import Fake
from .migration import check_start, migrate
from .server import serving
from .versions import V3

DATA = Path("data/pocket-id.db")
ACTORS = Path("data/francis.db")
"""Only version 3 creates it."""
MIN_KEY_LENGTH = 16
CLUSTER_PORT = 1414


def _key(name: str) -> str:
    value = os.environ.get(name, "")
    if len(value) < MIN_KEY_LENGTH:
        sys.exit(f"{name} must be at least {MIN_KEY_LENGTH} characters long")
    return value


def _seal(key: str, rows: bytes) -> bytes:
    return hmac.new(key.encode(), rows, hashlib.sha256).digest()


def load(fake: Fake, key: str) -> None:
    """Load the saved rows, or exit if they were written with another key."""
    if not DATA.exists():
        return
    if fake.level < V3 and ACTORS.exists():
        sys.exit("the data was migrated by version 3")

    seal, rows = DATA.read_bytes()[:32], DATA.read_bytes()[32:]
    if not hmac.compare_digest(seal, _seal(key, rows)):
        sys.exit("the data was encrypted with another key")
    before = pickle.loads(rows)
    for item in fields(before):
        getattr(fake.store, item.name).update(getattr(before, item.name))


def save(fake: Fake, key: str) -> None:
    """Save all rows atomically."""
    rows = pickle.dumps(fake.store)
    fresh = DATA.with_suffix(".new")
    fresh.write_bytes(_seal(key, rows) + rows)
    fresh.replace(DATA)


def start_version_3(fake: Fake) -> socket.socket:
    """Write to the cache, migrate the data, and bind the cluster's port, which pods on one machine must not share."""
    Path(os.environ.get("CACHE_PATH", "cache"), "probe").touch()
    if not ACTORS.exists():
        migrate(fake)
        ACTORS.touch()
    check_start(fake)

    cluster = socket.socket(type=socket.SOCK_DGRAM)
    cluster.bind((os.environ.get("CLUSTER_ADDRESS", "127.0.0.1"), CLUSTER_PORT))
    return cluster


async def _main() -> None:
    key = _key("ENCRYPTION_KEY")
    fake = Fake(os.environ["FAKE_POCKETID_VERSION"], api_key=_key("STATIC_API_KEY"), app_url=os.environ["APP_URL"])
    if "ALLOW_INSECURE_CALLBACK_URLS" in os.environ:
        fake.insecure_callbacks = os.environ["ALLOW_INSECURE_CALLBACK_URLS"] == "true"

    load(fake, key)
    _cluster = start_version_3(fake) if fake.level >= V3 else None
    save(fake, key)
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    async with serving(fake, int(os.environ["PORT"]), os.environ["HOST"]):
        await stop.wait()
    save(fake, key)


if __name__ == "__main__":
    asyncio.run(_main())
