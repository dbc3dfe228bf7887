"""`moorage up --publish` and `--print-unit`."""

import asyncio
import shutil
import socket
import subprocess
from contextlib import closing, suppress
from pathlib import Path

import pytest
from tests.cli.harness import up
from tests.e2e.cloud import cloud
from tests.real.ports import free_port

from moorage.app.machine.systemd import unit
from moorage.core.errors import InputError
from moorage.kube.resources import ENDPOINTS, SERVICES
from moorage.node.network.publish import PUBLISHED, annotation, parse_publications, published_address

PORTS = [{"name": "public", "port": 5000}, {"name": "metrics", "port": 9100}]


@pytest.mark.parametrize(
    ("given", "ports", "reached"),
    [
        ("a/b=80", PORTS[:1], "127.0.0.1:80"),
        ("a/b:5000=0.0.0.0:80", PORTS, "127.0.0.1:80"),
        ("a/b:public=192.0.2.1:80", PORTS, "192.0.2.1:80"),
        ("a/b:5000=[::]:80", PORTS, "[::1]:80"),
        ("a/b:5000=[2001:DB8:0::1]:80", PORTS, "[2001:db8::1]:80"),
        ("a/b=80", PORTS, None),
        ("a/b:9100=80", PORTS, None),
    ],
)
def test_the_address_at_which_the_host_reaches_a_port(given, ports, reached):
    value = annotation({"spec": {"ports": ports}}, parse_publications([given]))
    assert published_address({"metadata": {"annotations": {PUBLISHED: value} if value else {}}}, 5000) == reached


@pytest.mark.parametrize(
    ("given", "message"),
    [
        (["keystone=5000"], "is not NAMESPACE/SERVICE"),
        (["a/b"], "is not NAMESPACE/SERVICE"),
        (["a/b=::1:80"], "is not NAMESPACE/SERVICE"),
        (["a/b=localhost:80"], "localhost is not an IP address"),
        (["a/b=0"], "0 is not a port"),
        (["a/b:70000=80"], "70000 is not a port"),
        (["a/b=80", "a/c=127.0.0.1:80"], "given twice"),
    ],
)
def test_a_bad_value_is_explained(given, message):
    with pytest.raises(InputError, match=message):
        parse_publications(given)


@pytest.mark.slow
def test_a_port_in_use_stops_the_start(tmp_path, moorage):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        done = moorage("up", "--data", tmp_path / "data", "--publish", f"a/b={port}")
    assert (done.returncode, done.stdout) == (3, "")
    assert f"127.0.0.1:{port} is in use" in done.stderr


def test_the_shipped_unit_is_the_generated_one():
    shipped = Path(__file__).parents[2] / "deploy/systemd/moorage.service"
    assert shipped.read_text() == unit(["/usr/local/bin/moorage", "up", "--data=/var/lib/moorage", "--exact"], "root")


def test_the_printed_unit_has_the_options_with_absolute_quoted_paths(tmp_path, moorage):
    done = moorage("up", "--data", '50% "$HOME"\n', "--port", 6443, "--publish", "a/b=[::1]:80", "--print-unit")
    expected = rf' up "--data={tmp_path}/50%% \x22$$HOME\x22\x0a" --exact --port=6443 "--publish=a/b=[::1]:80"'
    assert f"{expected}\n" in done.stdout
    assert not list(tmp_path.iterdir())


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="needs systemd")
def test_systemd_accepts_the_printed_unit(tmp_path, moorage):
    file = tmp_path / "moorage.service"
    file.write_text(moorage("up", "--data", "my data", "--publish", "a/b=[::1]:80", "--print-unit").stdout)
    done = subprocess.run(["systemd-analyze", "verify", file], capture_output=True, text=True, check=False)
    assert done.returncode == 0
    assert file.name not in done.stderr


def _has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


@pytest.mark.slow
@pytest.mark.skipif(not _has_ipv6(), reason="needs IPv6 on loopback")
async def test_a_later_service_is_reached_over_ipv6(tmp_path):
    def greet(_reader, writer):
        writer.write(b"hello")
        writer.close()

    async def read():
        reader, writer = await asyncio.open_connection("::1", port)
        with closing(writer), suppress(ConnectionResetError):
            return await reader.read()
        return b""

    port, meta = free_port(), {"apiVersion": "v1", "metadata": {"name": "web", "namespace": "default"}}
    with up(tmp_path, "--publish", f"default/web:public=[::1]:{port}"):
        assert await read() == b""
        async with (
            await asyncio.start_server(greet, "127.96.0.200", 0) as backend,
            cloud(tmp_path / "kubeconfig", "default") as site,
        ):
            host, target = backend.sockets[0].getsockname()
            subset = {"addresses": [{"ip": host}], "ports": [{"name": "public", "port": target}]}
            await site.client.create(ENDPOINTS, {**meta, "kind": "Endpoints", "subsets": [subset]})
            await site.client.create(SERVICES, {**meta, "kind": "Service", "spec": {"ports": PORTS}})
            await site.until(SERVICES, "web", lambda item: published_address(item, 5000) == f"[::1]:{port}", 30)
            assert await read() == b"hello"


@pytest.mark.slow
def test_the_start_names_a_missing_service(tmp_path):
    port = free_port()
    with up(tmp_path, "--publish", f"openstack/keystoen={port}") as (_, process):
        line = next(line for line in process.stderr if line.startswith("published: "))
    assert f"openstack/keystoen on 127.0.0.1:{port}, as soon as you create it" in line
