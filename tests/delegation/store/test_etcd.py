"""TLS, failover and partitions of the etcd backend."""

import asyncio
import socket
import subprocess

import aiohttp
import pytest
from aiohttp.test_utils import RawTestServer
from tests.real.etcd import Tls, etcd
from tests.real.etcd_cluster import etcd_cluster

from moorage.core.errors import InputError, TransportError
from moorage.delegation.errors import Unavailable
from moorage.delegation.store.base import Transaction, closing_store
from moorage.delegation.store.etcd import EtcdStore
from moorage.delegation.store.opening import open_store

pytestmark = pytest.mark.conformance

CREATE = Transaction({"k": 0}, {"k": b"v"})


def create_certificate(tmp_path):
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt"
        " -subj /CN=etcd -addext subjectAltName=IP:127.0.0.1"
    )
    subprocess.run(command.split(), cwd=tmp_path, check=True, capture_output=True)
    return Tls(tmp_path / "tls.crt", tmp_path / "tls.crt", tmp_path / "tls.key")


@pytest.fixture
def tls(tmp_path):
    return create_certificate(tmp_path)


async def test_both_sides_are_authenticated(tmp_path, tls, new_options):
    with etcd(tmp_path, tls=tls) as server:
        async with closing_store(await open_store(new_options(server.url, **vars(tls)), create=True)) as store:
            assert await store.commit(CREATE)
        for missing in ({"ca_file": None}, {"cert_file": None, "key_file": None}):
            with pytest.raises(TransportError, match=r"storage\.endpoints"):
                await open_store(new_options(server.url, **vars(tls) | missing), create=True)
        for option in ("ca_file", "cert_file"):
            with pytest.raises(InputError, match=option):
                await open_store(new_options(server.url, **vars(tls) | {option: tls.key_file}))


async def test_a_replaced_client_certificate_is_used(tmp_path, tls, new_options):
    (tmp_path / "client").mkdir()
    own = create_certificate(tmp_path / "client")
    with etcd(tmp_path, tls=tls) as server:
        async with closing_store(EtcdStore(new_options(server.url, **vars(own) | {"ca_file": tls.ca_file}))) as store:
            with pytest.raises(Unavailable):
                await store.get("k")
            own.cert_file.write_bytes(tls.cert_file.read_bytes())
            own.key_file.write_bytes(tls.key_file.read_bytes())
            assert await store.commit(CREATE)
            own.key_file.write_text("half written")
            assert (await store.get("k"))[0].value == b"v"


async def test_a_write_that_was_never_sent_fails_over(etcd_url, new_options):
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        options = new_options(f"http://127.0.0.1:{refusing.getsockname()[1]}", etcd_url)
        async with closing_store(EtcdStore(options)) as store:
            assert await store.commit(CREATE)


async def test_a_lost_response_repeats_a_read_but_not_a_write(etcd_url, new_options):
    async def lose_response(request):
        async with aiohttp.request("POST", etcd_url + request.path, data=await request.read()):
            request.transport.abort()
        return aiohttp.web.Response()

    async with RawTestServer(lose_response) as proxy:
        options = new_options(str(proxy.make_url("")), etcd_url)
        async with closing_store(EtcdStore(options)) as writer, closing_store(EtcdStore(options)) as reader:
            with pytest.raises(Unavailable):
                await writer.commit(CREATE)
            assert (await reader.get("k"))[0].value == b"v"
            assert not await writer.commit(CREATE)


async def test_a_member_without_a_leader_rejects_requests_so_writes_fail_over(tmp_path, new_options):
    async with etcd_cluster(tmp_path) as cluster:
        leader = await cluster.leader()
        other = next(member for member in cluster.members if member is not leader)
        cluster.isolate(leader)
        await asyncio.gather(leader.wait_for_no_leader(), other.wait())
        async with closing_store(EtcdStore(new_options(leader.url))) as store:
            with pytest.raises(Unavailable) as refusal:
                await store.get("k")
            assert refusal.value.detail.endswith("no leader")
        async with closing_store(EtcdStore(new_options(leader.url, other.url))) as store:
            assert await store.commit(CREATE)
