"""What the agent sends to other servers, and what it accepts from them and from its clients."""

import asyncio
import re
import ssl
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from tests.agent.harness import COMMAND, python
from tests.delegation.proxy_responses import PROXY_RESPONSES, web_response
from tests.real.certificates import Authority
from tests.real.environments import SYSTEM_PYTHON


@asynccontextmanager
async def recording(tls=None):
    """Yield a server that records its requests, and responds with `respond()`."""
    stub = SimpleNamespace(requests=[], respond=lambda: web.json_response({"token": {}}, status=201))

    async def handle(request):
        stub.requests.append(request.method)
        stub.connection = request.transport
        return stub.respond()

    server = RawTestServer(handle, host="127.0.0.1")
    await server.start_server(ssl=tls)
    try:
        stub.endpoint = f"{'https' if tls else 'http'}://127.0.0.1:{server.port}"
        stub.url = f"{stub.endpoint}/v4/workloads/ada/csi"
        yield stub
    finally:
        await server.close()


@pytest.fixture
async def cloud(tmp_path, cluster, token_file):
    """A stub of the service behind HTTPS, with a private CA."""
    authority = Authority()
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(*authority.issue(tmp_path, "server"))

    async with recording(tls) as stub:
        stub.ca_file = tmp_path / "ca.pem"
        stub.ca_file.write_bytes(authority.pem)
        token_file.write_text(cluster.token(stub.url))
        yield stub


async def test_a_private_ca_needs_os_cacert_and_is_passed_to_clients(cloud, run, start_sidecar, token_file):
    untrusted = await run(cloud.url, "--token-file", token_file, *python(""))
    assert "set OS_CACERT" in untrusted.log
    assert cloud.requests == []

    sidecar = await start_sidecar(cloud.url, OS_CACERT=cloud.ca_file)
    assert (await sidecar.log_in()).status == 201

    copy = sidecar.clouds_file.with_name("workload-ca.pem")
    assert sidecar.cloud["cacert"] == str(copy)
    assert copy.read_bytes() == cloud.ca_file.read_bytes()


async def test_a_token_for_another_audience_is_never_sent(cloud, start_sidecar, cluster, token_file):
    sidecar = await start_sidecar(cloud.url, OS_CACERT=cloud.ca_file)

    for audience in (["other"], [cloud.url, "other"], f"{cloud.url}2", None):
        token_file.write_text(cluster.token(None, aud=audience))
        assert (await sidecar.log_in()).status == 401

    assert cloud.requests == []


async def test_redirects_and_large_responses_are_refused_and_a_rate_limit_is_relayed(cloud, start_sidecar):
    sidecar = await start_sidecar(cloud.url, OS_CACERT=cloud.ca_file)

    cloud.respond = lambda: web.Response(status=302, headers={"Location": f"{cloud.endpoint}/elsewhere"})
    assert (await sidecar.log_in()).status == 502
    assert cloud.requests == ["POST"]

    cloud.respond = lambda: web.Response(status=201, body=b" " * (1024 * 1024 + 1))
    assert (await sidecar.log_in()).status == 502

    cloud.respond = lambda: web.json_response({}, status=429, headers={"Retry-After": "70"})
    limited = await sidecar.log_in()
    assert (limited.status, limited.headers["Retry-After"]) == (429, "70")


@pytest.mark.slow
async def test_temporary_failures_are_retried_and_refusals_are_not(cloud, start_sidecar):
    sidecar = await start_sidecar(cloud.url, OS_CACERT=cloud.ca_file)
    script = []

    def respond():
        step = script.pop(0)
        if isinstance(step, int):
            return web.json_response({}, status=step)

        cloud.connection.write(step)
        cloud.connection.close()
        return web.Response()

    cloud.respond = respond
    for failure in (503, 429, b"", b"HTTP/1.1 201 Created\r\nContent-Length: 9\r\n\r\n{"):
        script[:] = [failure, 201]
        assert (await sidecar.log_in()).status == 201

    script[:] = [502, 200]
    assert (await sidecar.request("GET", headers={"X-Auth-Token": "a", "X-Subject-Token": "a"})).status == 200

    script[:] = [401, 201]
    assert (await sidecar.log_in()).status == 401


async def test_only_the_services_404_reaches_a_client(cloud, start_sidecar):
    sidecar = await start_sidecar(cloud.url, "--retry-for=0", OS_CACERT=cloud.ca_file)
    headers = {"X-Auth-Token": "a", "X-Subject-Token": "a"}
    own = {"code": 404, "title": "Not Found"}
    unrouted = [response for response in PROXY_RESPONSES.values() if response[0] == 404]

    for response in (*unrouted, (404, {"error": own | {"error": "unknown_operation"}})):
        cloud.respond = partial(web_response, *response)
        assert (await sidecar.log_in()).status == 503
        assert (await sidecar.request("GET", headers=headers)).status == 503

    cloud.respond = partial(web_response, 404, {"error": own | {"error": "not_found"}})
    assert (await sidecar.request("GET", headers=headers)).status == 404


@pytest.mark.slow
async def test_retries_stop_at_the_deadline(cloud, run, token_file):
    cloud.respond = lambda: web.Response(status=503)

    result = await run(cloud.url, "--retry-for=1", "--token-file", token_file, *python(""), OS_CACERT=cloud.ca_file)

    assert result.code == 125
    assert "the login failed with status 503" in result.log
    assert len(cloud.requests) <= 5


@pytest.mark.slow
async def test_github_is_retried_and_has_its_own_ca_setting(cloud, run, url, cluster):
    github = cloud
    github.respond = [web.json_response({"value": cluster.token(url)}), web.Response(status=503)].pop
    job = {"ACTIONS_ID_TOKEN_REQUEST_URL": github.endpoint, "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "request-token"}

    untrusted = await run(url, "--github", *python(""), **job)
    assert "set SSL_CERT_FILE" in untrusted.log
    assert "Retrying" not in untrusted.log

    assert (await run(url, "--github", *python(""), **job, SSL_CERT_FILE=github.ca_file)).code == 0


async def test_a_proxy_gets_only_tunnels(cloud, run, cluster, token_file):
    async with recording() as proxy, recording() as plain:
        proxy.respond = lambda: web.Response(status=403)
        address = proxy.endpoint.replace("//", "//me:hunter2@")
        variables = {"https_proxy": address, "http_proxy": address, "OS_CACERT": cloud.ca_file}

        blocked = await run(cloud.url, "--retry-for=0", "--token-file", token_file, *python(""), **variables)
        exempt = await run(cloud.url, "--token-file", token_file, *python(""), **variables, no_proxy="127.0.0.1")
        token_file.write_text(cluster.token(plain.url))
        unencrypted = await run(plain.url, "--token-file", token_file, *python(""), **variables)

    assert (blocked.code, exempt.code, unencrypted.code) == (125, 0, 0)
    assert proxy.requests == ["CONNECT"]
    assert "hunter2" not in blocked.log


@pytest.mark.slow
async def test_large_requests_and_many_logins_stay_under_30_mib(cloud, start_sidecar):
    """The agent's image has Debian's Python. Other builds need several MiB more before they run anything."""
    sidecar = await start_sidecar(cloud.url, command=(SYSTEM_PYTHON, *COMMAND[1:]), OS_CACERT=cloud.ca_file)

    async def send(request):
        reader, writer = await asyncio.open_connection("127.0.0.1", sidecar.port)
        writer.write(request)
        with suppress(ConnectionError):
            try:
                return await reader.readline()
            finally:
                writer.transport.abort()
        return b""

    assert b" 413 " in await send(b"POST /v3/auth/tokens HTTP/1.1\r\nContent-Length: 70000\r\n\r\n")

    large = b"GET /v3 HTTP/1.1\r\n" + (b"X-Padding: " + b"x" * 60000 + b"\r\n") * 20 + b"\r\n"
    assert set(await asyncio.gather(*(send(large) for _ in range(20)))) == {b""}

    logins = await asyncio.gather(*(sidecar.log_in() for _ in range(40)))
    assert {login.status for login in logins} == {201}

    status = await asyncio.to_thread(Path(f"/proc/{sidecar.process.pid}/status").read_text)
    assert int(re.search(r"VmHWM:\s+(\d+) kB", status)[1]) < 30 * 1024
