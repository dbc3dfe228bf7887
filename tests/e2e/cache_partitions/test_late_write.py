"""The cache backend alone, with two workers that lose different servers."""

import importlib.util
import os
import subprocess
import time
from contextlib import contextmanager

import pytest
from dogpile.cache.api import NO_VALUE, CachedValue
from tests.e2e.cache_partitions.servers import memcached
from tests.real.firewall import firewall
from tests.real.ports import free_port
from tests.real.process import poll

from moorage.openstack.scripts import replicated_cache

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance]

KEY = "user"
WRITER, REVOKER, READER = HOSTS = (4501, 4502, 4503)


@contextmanager
def worker_on(host, urls, volume):
    """Yield a backend with its own record of failures. The connections that it opens belong to `host`."""
    spec = importlib.util.find_spec(replicated_cache.__name__)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    module.PAUSE_DIR = str(volume)
    backend = module.ReplicatedBackend({"url": urls})

    os.setegid(host)
    try:
        yield backend
    finally:
        os.setegid(os.getgid())
        backend.client.close()


def port_of(url):
    return int(url.split(":")[1])


def is_retransmitting_to(url):
    """Whether the kernel still holds data of a closed connection."""
    return bool(subprocess.check_output(["ss", "--no-header", "--tcp", "state", "fin-wait-1", "dst", url]))


def test_write_that_timed_out_does_not_revive_a_deleted_entry(tmp_path, stack):
    urls = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    for url in urls:
        stack.enter_context(memcached(tmp_path, "127.0.0.1", port_of(url)))
    network = stack.enter_context(firewall(HOSTS))
    first, second, _ = replicated_cache.servers_of(KEY, tuple(urls))  # a read asks these two

    with worker_on(WRITER, urls, tmp_path) as writer:
        writer.delete("opens-the-connections")
        network.cut(WRITER, [port_of(first)])
        entry = CachedValue("enabled", {"ct": time.time()})
        writer.set(KEY, entry)
        assert writer.get(KEY) == entry

    with worker_on(REVOKER, urls, tmp_path) as revoker:
        network.cut(REVOKER, [port_of(second)])
        revoker.delete(KEY)

    network.heal()
    poll(lambda: not is_retransmitting_to(first), what="the end of all retransmissions")

    with worker_on(READER, urls, tmp_path) as reader:
        assert reader.get(KEY) is NO_VALUE
