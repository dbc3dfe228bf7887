"""Pairs of a Cinder image and a Ceph server."""

import asyncio
import contextlib
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from moorage.app.machine.run import IMAGES
from moorage.demo.servers.ceph import CEPH_20, ceph
from moorage.node.images.store import ImageStore, default_cache


@dataclass(frozen=True)
class Pair:
    name: str
    tag: str
    server: Callable

    def __str__(self):
        return self.name

    def image_root(self):
        return asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare(f"moorage/cinder:{self.tag}")).root


@contextlib.contextmanager
def _upgraded_ceph(folder):
    """Ceph 20 that still creates and accepts aes keys, as after an upgrade."""
    with ceph(folder, suite=CEPH_20) as cluster:
        # Without this, the monitor would refuse to create such keys for a moment longer.
        cluster.run("ceph", "config", "set", "mon", "mon_auth_allow_insecure_key", "true")
        cluster.run("ceph", "mon", "set", "auth_allowed_ciphers", "aes,aes256k")
        cluster.run("ceph", "mon", "set", "auth_preferred_cipher", "aes")
        yield cluster


DEFAULT = Pair("default", "29.0.0", ceph)
CURRENT = Pair("ceph20", "29.0.0-ceph20", partial(ceph, suite=CEPH_20))
NEWER_CLIENT = Pair("newer-client", CURRENT.tag, ceph)
NEWER_SERVER = Pair("newer-server", DEFAULT.tag, _upgraded_ceph)
