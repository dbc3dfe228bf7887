"""The configuration in the integration guide, on real middleware that shares one memcached."""

import configparser
import importlib.metadata
import json
import os
import re
import subprocess
import sys
from asyncio import to_thread
from pathlib import Path

import pytest
from tests.delegation.harness import spiffe_id
from tests.real.environments import ROOT, UV
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port
from tests.real.process import Command, running

pytestmark = pytest.mark.e2e
HERE = Path(__file__).parent
LOCKED, OLDEST = importlib.metadata.version("keystonemiddleware"), "10.9.1"
ROUTES = {
    "facade": ("keystonemiddleware.auth_token", "keystone_authtoken"),
    "offline": ("moorage_auth.middleware", "keystone_authtoken"),
    "introspection": ("keystonemiddleware.external_oauth2_token", "ext_oauth2_auth"),
}


@pytest.fixture(scope="module", params=[LOCKED, pytest.param(OLDEST, marks=pytest.mark.acceptance)])
def release(request, tmp_path_factory):
    """A version of keystonemiddleware, and a directory that provides it and a memcached client."""
    folder = tmp_path_factory.mktemp("middleware")
    for name in ("memcached.txt", *(["oldest-middleware.txt"] if request.param == OLDEST else [])):
        options = ("--python", sys.executable, "--target", folder, "--no-deps", "--require-hashes")
        subprocess.run([UV, "pip", "install", "-q", *options, "-r", HERE / name], check=True)
    return request.param, folder


@pytest.fixture
def memcached(tmp_path):
    port = free_port()
    with running(
        Command("memcached", ["memcached", "--listen=127.0.0.1", f"--port={port}", "--user=nobody"], tmp_path),
        port=port,
    ):
        yield f"127.0.0.1:{port}"


@pytest.fixture
def configure(service, cloud, memcached, tmp_path):
    """Write the guide's configuration for a service type, replacing only its placeholders and adding an account."""
    guide = (ROOT / "docs/delegation/integrate-a-service.md").read_text()
    blocks = "".join(re.findall(r"```ini\n(.*?)```", guide, re.DOTALL))

    async def configure(route, service_type):
        await service.register(service_type, service_types=[service_type])
        cert, key = service.authority.x509_svid(spiffe_id(service_type), tmp_path / service_type)
        text = "\n".join(map(str.strip, blocks.splitlines()))
        for placeholder, value in {
            "image": service_type,
            "https://delegation.example.com": service.public,
            "https://delegation.internal:8444": service.internal,
            "CLIENT_ID": service.client_ids[service_type],
            "CACHE_SECRET": f"secret of {service_type}",
            "/run/svid/svid.pem": cert,
            "/run/svid/svid.key": key,
            "/run/svid/bundle.pem": service.directory / "dev/ca.pem",
        }.items():
            text = text.replace(placeholder, str(value))
        parser = configparser.ConfigParser()
        parser.read_string(text)
        account = {"auth_type": "password", "user_id": cloud.account.id, "password": PASSWORD}
        parser["keystone_authtoken"].update(
            account, project_id=cloud.account.project_id, www_authenticate_uri=cloud.url
        )
        parser[ROUTES[route][1]]["memcached_servers"] = memcached
        path = tmp_path / f"{service_type}.conf"
        with path.open("w") as file:
            parser.write(file)
        return str(path)

    return configure


@pytest.mark.parametrize("route", ROUTES)
async def test_a_cached_token_works_only_at_its_audience(service, alice, release, configure, route):
    (version, folder), (module, section) = release, ROUTES[route]
    grant = await service.grant(alice)
    token = (await service.redeem(grant, audience="image")).token
    image, compute = await configure(route, "image"), await configure(route, "compute")

    async def call(*files):
        request = json.dumps({"module": module, "section": section, "token": token, "files": files})
        argv, env = [sys.executable, HERE / "configured.py"], {**os.environ, "PYTHONPATH": str(folder)}
        result = await to_thread(subprocess.run, argv, input=request, env=env, capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)

    assert await call(image, compute) == {"statuses": [200, 401], "unknown": [], "version": version}
    await service.delete(grant, token=alice.token)
    # With memcached in use, a new process accepts the revoked token. The filter needs a catalog for it first.
    assert (await call(image))["statuses"] == [401 if route == "offline" else 200]
