"""Proxies: which one a kubeconfig selects, and requests to the embedded API server through one."""

import asyncio
import base64
from contextlib import asynccontextmanager, suppress
from urllib.parse import urlsplit

import pytest
import yaml
from tests.kube.conftest import QUICK
from tests.real.embedded import embedded

from moorage.core.errors import InputError
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import ConnectionFailed
from moorage.kube.proxy import proxy_for
from moorage.kube.resources import NAMESPACES
from moorage.kube.transport import Limits

NAME = "api.cluster.invalid"


@pytest.mark.parametrize(
    ("host", "no_proxy", "direct"),
    [
        ("api.corp.test", "", False),
        ("api.corp.test", "*", True),
        ("api.corp.test", "other.test, CORP.test", True),
        ("api.corp.test", "*.corp.test", True),
        ("corp.test", ".corp.test", False),
        ("mycorp.test", "corp.test", False),
        ("corp.test:6443", "corp.test:6443", True),
        ("corp.test", "corp.test:6443", False),
        ("192.0.2.7:6443", "192.0.2.0/24", True),
        ("192.0.2.7:6443", "192.0.2.7:6443", True),
        ("192.0.2.7", "2.7,198.51.100.0/24,", False),
        ("[2001:db8::1]:6443", "2001:db8::1", True),
        ("[2001:db8::1]:6443", "[2001:db8::1]:6443", True),
        ("localhost", "", True),
        ("127.0.0.5", "", True),
    ],
)
def test_no_proxy_follows_go(host, no_proxy, direct):
    chosen = proxy_for(f"https://{host}", "", {"https_proxy": "proxy.test:3128", "NO_PROXY": no_proxy})
    assert chosen.reveal() == ("" if direct else "http://proxy.test:3128")


def test_proxy_url_wins_and_each_scheme_has_its_variable():
    environ = {"HTTPS_PROXY": "http://secure.test", "HTTP_PROXY": "http://plain.test"}
    assert proxy_for("http://api.test", "", environ).reveal() == "http://plain.test"
    assert proxy_for("https://localhost", "http://own.test", environ | {"NO_PROXY": "*"}).reveal() == "http://own.test"
    with pytest.raises(InputError, match="proxy-url") as caught:
        proxy_for("https://api.test", "ftp://me:hunter2@own.test", {})
    assert "hunter2" not in str(caught.value)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with embedded(tmp_path_factory.mktemp("proxied")) as started:
        yield started


async def http_handshake(reader, writer):
    head = await reader.readuntil(b"\r\n\r\n")
    allowed = b"Proxy-Authorization: Basic " + base64.b64encode(b"me:right") in head
    writer.write(b"HTTP/1.1 200 OK\r\n\r\n" if allowed else b"HTTP/1.1 407 No\r\nContent-Length: 0\r\n\r\n")
    return head.split()[1].decode() if allowed else None


async def socks_handshake(reader, writer):
    async def counted():
        return await reader.readexactly((await reader.readexactly(1))[0])

    assert (await reader.readexactly(1), set(await counted())) == (b"\5", {0, 2})
    writer.write(b"\5\2")
    allowed = (await reader.readexactly(1), await counted(), await counted()) == (b"\1", b"me", b"right")
    writer.write(b"\1\0" if allowed else b"\1\1")
    if not allowed:
        return None
    assert await reader.readexactly(4) == b"\5\1\0\3"
    target = f"{(await counted()).decode()}:{int.from_bytes(await reader.readexactly(2))}"
    writer.write(b"\5\0\0\1" + bytes(6))
    return target


@asynccontextmanager
async def proxy(handshake, server):
    """A proxy that records the requested targets, and connects each to the server."""
    targets = []

    async def pipe(reader, writer):
        with suppress(ConnectionError):
            while data := await reader.read(65536):
                writer.write(data)
        writer.close()

    async def serve(reader, writer):
        if target := await handshake(reader, writer):
            targets.append(target)
            back_reader, back_writer = await asyncio.open_connection("127.0.0.1", urlsplit(server.url).port)
            await asyncio.gather(pipe(reader, back_writer), pipe(back_reader, writer))
        writer.close()

    async with asyncio.TaskGroup() as group:
        listener = await asyncio.start_server(lambda *pair: group.create_task(serve(*pair)), "127.0.0.1", 0)
        yield listener.sockets[0].getsockname()[1], targets
        listener.close()


def client_through(url, setting, server, folder, name="localhost"):
    config = yaml.safe_load(server.kubeconfig.read_text())
    cluster = config["clusters"][0]["cluster"]
    cluster |= {"server": f"https://{NAME}:6443", "tls-server-name": name}
    cluster |= {setting: url} if setting == "proxy-url" else {}
    (folder / "kubeconfig").write_text(yaml.safe_dump(config))
    return Client(load_kubeconfig(folder / "kubeconfig", environ={setting: url}), limits=Limits(backoff=QUICK))


@pytest.mark.parametrize("setting", ["proxy-url", "HTTPS_PROXY"])
@pytest.mark.parametrize(("scheme", "handshake"), [("http", http_handshake), ("socks5", socks_handshake)])
async def test_requests_go_through_the_proxy(scheme, handshake, setting, server, tmp_path):
    async with proxy(handshake, server) as (port, targets):
        url = f"{scheme}://me:right@127.0.0.1:{port}"
        async with client_through(url, setting, server, tmp_path) as client:
            assert (await client.list(NAMESPACES)).items
            watch = client.watch(NAMESPACES)
            assert (await anext(watch)).type == "ADDED"
            await watch.aclose()
        assert set(targets) == {f"{NAME}:6443"}
        async with client_through(url, setting, server, tmp_path, name="other.invalid") as client:
            with pytest.raises(ConnectionFailed, match="certificate is not trusted"):
                await client.list(NAMESPACES)
        async with client_through(url.replace("right", "hunter2"), setting, server, tmp_path) as client:
            with pytest.raises(ConnectionFailed, match="the proxy refused") as caught:
                await client.list(NAMESPACES)
        assert "hunter2" not in f"{caught.value} {client.connection}"
    async with client_through(url, setting, server, tmp_path) as client:
        with pytest.raises(ConnectionFailed, match="the proxy is unreachable"):
            await client.list(NAMESPACES)
