"""Real Glance uploads to real Swift, as `moorage delegation configure --route facade` sets them up, with trusts forbidden."""

import asyncio
import configparser
import hashlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
import threading
from asyncio import to_thread
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib.resources import files
from pathlib import Path

import pytest
import requests
import yaml
from tests.delegation.harness import spiffe_id
from tests.docs.commands import blocks, commands
from tests.real import glance as real_glance
from tests.real.delegation.cloud import KEYSTONE_CONF, Cloud
from tests.real.environments import ROOT, UV, install_moorage_auth, run
from tests.real.keystone import PASSWORD, keystone
from tests.real.ports import free_port
from tests.real.process import Command, poll, running
from tests.real.swift import swift

from moorage.delegation.admin.snippets import Svid, snippets
from moorage.delegation.audit.reader import details

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]
GUIDE = "docs/delegation/glance.md"
SCHEDULED_COPY = "Copy images on a schedule"
TOKEN_LIFETIME = 30
PART = os.urandom(1_300_000)  # more than one segment, and not a multiple of it


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    """A Keystone that forbids trusts. All tokens but the administrator's are short-lived."""
    folder = tmp_path_factory.mktemp("keystone")
    (folder / "etc").mkdir()
    policy = (files("moorage.delegation.policy") / "keystone-reader.yaml").read_text()
    (folder / "etc/policy.yaml").write_text(policy + '"identity:create_trust": "!"\n')
    with keystone(folder, conf=KEYSTONE_CONF) as server:
        cloud = Cloud(server)
        cloud.services["object-store"] = cloud.create("service", type="object-store")
        with (folder / "etc/keystone.conf").open("a") as conf:
            conf.write(f"[token]\nexpiration = {TOKEN_LIFETIME}\n")
        server.reload()
        yield cloud


@pytest.fixture
async def service(start):
    return await start(delegation={"service_token_lifetime": TOKEN_LIFETIME})


def configuration(service, name, folder, base=""):
    """The printed configuration of a service, on top of `base` and a Keystone account, and the printed commands."""
    cert, key = service.authority.x509_svid(spiffe_id(name), folder / name)
    svid = Svid(spiffe_id(name), str(cert), str(key), str(service.directory / "dev/ca.pem"))
    printed = snippets(name, service.ctx.config, svid, "facade")
    parser = configparser.ConfigParser(interpolation=None, strict=False, default_section="unused")
    parser.read_string(base + "".join(snippet.text for snippet in printed if snippet.target.endswith(".conf")))
    account = service.cloud.account
    parser["keystone_authtoken"].update(
        auth_type="password",
        user_id=account.id,
        password=PASSWORD,
        project_id=account.project_id,
        www_authenticate_uri=service.cloud.url,
    )
    return parser, {snippet.target: snippet.text.replace("\\\n", "") for snippet in printed}


def register(service, command):
    login = {"OS_AUTH_URL": service.cloud.url, "OS_USERNAME": "admin", "OS_PASSWORD": PASSWORD}
    login |= {"OS_USER_DOMAIN_ID": "default", "OS_SYSTEM_SCOPE": "all", "OS_DELEGATION_ENDPOINT": service.public}
    argv = [sys.executable, "-m", "moorage.cli", *shlex.split(command)[1:]]
    process = Command("register", argv, service.directory, {"HOME": str(service.directory), **login}).start()
    assert process.child.wait() == 0, process.tail()


@contextmanager
def serve_glance(folder, conf, filters):
    venv, port = real_glance.environment(), free_port()
    plugins = install_moorage_auth(venv, folder / "plugins")
    options = ("--python", venv, "--target", plugins, "--no-deps", "--require-hashes")
    run(UV, "pip", "install", *options, "-r", Path(__file__).with_name("swiftclient.txt"))
    shutil.copyfile(venv / "glance.db", folder / "glance.db")
    (folder / "policy.yaml").write_text(blocks(GUIDE, SCHEDULED_COPY, "yaml")[0])

    paste = configparser.ConfigParser(interpolation=None)
    paste.read(conf["paste_deploy"]["config_file"])
    paste.read_string(filters)
    conf["paste_deploy"]["config_file"] = str(folder / "paste.ini")
    with (folder / "paste.ini").open("w") as file:
        paste.write(file)

    with (folder / "glance-api.conf").open("w") as file:
        conf.write(file)
    argv = [str(venv / "bin/gunicorn"), "--bind", f"127.0.0.1:{port}", "--timeout", "0", "--preload"]
    env = {"PATH": os.defpath, "HOME": str(folder), "OS_GLANCE_CONFIG_DIR": str(folder), "PYTHONPATH": str(plugins)}
    command = Command("glance", [*argv, "glance.wsgi.api:application"], folder, env, signal.SIGINT)
    with running(command, port=port, limit=180):
        yield f"http://127.0.0.1:{port}"


@dataclass
class Glance:
    url: str

    async def call(self, method, path, token, headers=(), **options):
        headers = {"X-Auth-Token": token, **dict(headers)}
        return await to_thread(requests.request, method, self.url + path, headers=headers, **options)

    async def create(self, token):
        response = await self.call("POST", "/images", token, json={"disk_format": "raw", "container_format": "bare"})
        assert response.status_code == 201, response.text
        return f"/images/{response.json()['id']}"

    async def upload(self, image, token, data, to="file", store="objects"):
        headers = {"Content-Type": "application/octet-stream", "X-Image-Meta-Store": store}
        return await self.call("PUT", f"{image}/{to}", token, headers, data=data)

    async def start_import(self, image, token, name, store="objects", **method):
        body = {"method": {"name": name, **method}, "stores": [store]}
        return (await self.call("POST", f"{image}/import", token, json=body)).status_code

    async def after_import(self, image, token):
        def has_ended():
            tasks = requests.get(f"{self.url}{image}/tasks", headers={"X-Auth-Token": token}).json()["tasks"]
            return all(task["status"] in ("success", "failure") for task in tasks)

        await to_thread(poll, has_ended, what="the end of the import", limit=90, interval=1)
        return (await self.call("GET", image, token)).json()

    async def status(self, image, token):
        return (await self.call("GET", image, token)).json()["status"]

    async def holds(self, image, token, data):
        response = await self.call("GET", f"{image}/file", token)
        return hashlib.sha256(response.content).digest() == hashlib.sha256(data).digest()


@pytest.fixture
async def glance(service, cloud, tmp_path):
    def deploy(stack):
        conf, _ = configuration(service, "swift", tmp_path)
        url = stack.enter_context(swift(tmp_path / "swift-servers", conf["keystone_authtoken"]))
        endpoint = {"service_id": cloud.services["object-store"], "interface": "public"}
        endpoint_id = cloud.create("endpoint", **endpoint, url=f"{url}/v1/AUTH_%(project_id)s")
        stack.callback(cloud.call, "DELETE", f"/endpoints/{endpoint_id}")

        folder = tmp_path / "glance-api"
        base = (real_glance.DATABASE + real_glance.CONF).format(folder=folder, venv=real_glance.environment())
        conf, printed = configuration(service, "glance", tmp_path, base)
        conf["objects"].update(swift_store_large_object_size="1", swift_store_large_object_chunk_size="1")
        conf["DEFAULT"]["enabled_backends"] += ",local:file"
        conf["DEFAULT"]["enabled_import_methods"] = "[glance-direct,web-download,copy-image]"
        conf["import_filtering_opts"] = {"allowed_hosts": "[127.0.0.1]", "allowed_ports": "[]"}
        register(service, printed["shell"])

        url = stack.enter_context(serve_glance(folder, conf, printed.get("glance-api-paste.ini", "")))
        endpoint_id = cloud.create("endpoint", service_id=cloud.services["image"], interface="public", url=url)
        stack.callback(cloud.call, "DELETE", f"/endpoints/{endpoint_id}")
        return f"{url}/v2"

    with ExitStack() as stack:
        yield Glance(await to_thread(deploy, stack))


def login(user):
    return user.login(user.scope)


async def test_upload_outlives_its_token(glance, service, cloud, alice):
    loop = asyncio.get_running_loop()

    def exchanges():
        return asyncio.run_coroutine_threadsafe(service.events("on_behalf_of.exchange"), loop).result()

    def parts():
        # Two renewals take longer than one lifetime, so the first exchanged token expires as well.
        for count in (2, 3):
            yield PART
            poll(lambda count=count: len(exchanges()) >= count, what="a renewal", limit=2 * TOKEN_LIFETIME)
        headers = {"X-Auth-Token": cloud.admin_token, "X-Subject-Token": token}
        assert requests.get(f"{cloud.url}/auth/tokens", headers=headers).status_code == 404
        yield PART

    token = alice.token = login(alice)
    with pytest.raises(AssertionError, match="identity:create_trust"):
        alice.trust(cloud.account)
    image = await glance.create(token)
    response = await glance.upload(image, token, parts())
    assert response.status_code == 204, response.text

    assert await glance.holds(image, login(alice), PART * 3)
    for event in await service.events("on_behalf_of.exchange"):
        parties = details(event)["grantor_user_id"], details(event)["actor"]["spiffe_id"]
        assert (event["outcome"], *parties) == ("success", alice.id, spiffe_id("glance"))
    assert (await glance.call("DELETE", image, login(alice))).status_code == 204


@pytest.fixture
def source():
    """A web server that sends the second half of its image only after `resume` is set."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Length", str(2 * len(PART)))
            self.end_headers()
            self.wfile.write(PART)
            server.resume.wait()
            self.wfile.write(PART)

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.resume = threading.Event()
        server.url = f"http://127.0.0.1:{server.server_port}/image"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.resume.set()
        server.shutdown()


async def outlast_issued_tokens(user):
    """All tokens have the same lifetime, so the newest one expires last."""
    headers = {"X-Auth-Token": user.cloud.admin_token, "X-Subject-Token": login(user)}

    def has_expired():
        return requests.head(f"{user.cloud.url}/auth/tokens", headers=headers).status_code == 404

    await to_thread(poll, has_expired, what="the expiry of a token", limit=2 * TOKEN_LIFETIME, interval=1)


async def test_download_outlives_its_tokens_unless_revoked(glance, service, cloud, alice, source):
    kept, revoked = [await glance.create(login(alice)) for _ in range(2)]
    for image in (kept, revoked):
        token = login(alice)
        assert await glance.start_import(image, token, "web-download", uri=source.url) == 202

    cloud.revoke(token)
    await outlast_issued_tokens(alice)
    source.resume.set()

    imported = await glance.after_import(kept, cloud.admin_token)
    assert (imported["status"], imported["os_hash_value"]) == ("active", hashlib.sha512(PART * 2).hexdigest())
    assert await glance.holds(kept, login(alice), PART * 2)
    assert (await glance.after_import(revoked, cloud.admin_token))["status"] == "queued"

    # Neither a finished import nor a refused one keeps its token alive.
    assert await glance.start_import(kept, login(alice), "web-download", uri=source.url) == 409
    exchanges = await service.events("on_behalf_of.exchange")
    await outlast_issued_tokens(alice)
    assert len(await service.events("on_behalf_of.exchange")) == len(exchanges)


async def test_copy_outlives_its_tokens(glance, cloud, alice, tmp_path):
    image = await glance.create(login(alice))
    assert (await glance.upload(image, login(alice), PART, store="local")).status_code == 204
    [stored] = (tmp_path / "glance-api/images").iterdir()
    stored.unlink()
    os.mkfifo(stored)  # Glance waits for the data, as from a slow store

    assert await glance.start_import(image, login(alice), "copy-image") == 202
    await outlast_issued_tokens(alice)
    await to_thread(stored.write_bytes, PART)

    await assert_copied(glance, image, alice)


async def assert_copied(glance, image, owner):
    cloud = owner.cloud
    copied = await glance.after_import(image, cloud.admin_token)
    assert copied["stores"] == "local,objects"

    [endpoint] = cloud.call("GET", f"/endpoints?service_id={cloud.services['object-store']}")["endpoints"]
    url = f"{endpoint['url'] % {'project_id': owner.project_id}}/glance_{copied['id']}/{copied['id']}"
    response = await to_thread(requests.get, url, headers={"X-Auth-Token": login(owner)})
    assert hashlib.sha256(response.content).digest() == hashlib.sha256(PART).digest()


async def test_scheduled_copy_follows_the_guide(glance, service, cloud, alice, tmp_path):
    image = await glance.create(login(alice))
    assert (await glance.upload(image, login(alice), PART, store="local")).status_code == 204
    client = real_glance.OpenStackClient.install(tmp_path / "job")
    registration, grant, copy, check = commands(GUIDE, SCHEDULED_COPY)

    await to_thread(register, service, registration.replace("SPIFFE_ID", spiffe_id("copier")))
    member = {"OS_AUTH_URL": cloud.url, "OS_USER_ID": alice.id, "OS_PASSWORD": PASSWORD}
    member |= {"OS_PROJECT_ID": alice.project_id, "OS_DELEGATION_ENDPOINT": service.public}
    granted = await to_thread(client.run, *grant.split()[1:], **member)
    assert granted.returncode == 0, granted.stderr

    cert, key = service.authority.x509_svid(spiffe_id("copier"), tmp_path / "copier")
    clouds = yaml.safe_load(blocks(GUIDE, SCHEDULED_COPY, "yaml")[1].replace("GRANT_ID", granted.stdout.strip()))
    svid = {"svid_cert": str(cert), "svid_key": str(key), "bundle": str(service.directory / "dev/ca.pem")}
    clouds["clouds"]["copier"]["auth"] |= svid | {"auth_url": service.internal}
    (client.folder / "clouds.yaml").write_text(yaml.safe_dump(clouds))

    def job(script):
        env = client.variables | {"PATH": f"{client.program.parent}:{os.defpath}", "HOME": str(client.folder)}
        return to_thread(subprocess.call, ["sh", "-c", script.replace("IMAGE", Path(image).name)], env=env)

    assert await job(f"{copy.replace('objects', 'misspelt')}; {check.replace('15m', '15s')}") != 0
    assert await job(f"{copy}; {check.replace('15m', '2m')}") == 0
    await assert_copied(glance, image, alice)


async def test_failed_exchange_leaves_the_image_queued(glance, service, proxy, alice, source):
    image = await glance.create(login(alice))
    proxy.respond("/role_assignments", 503, {})
    response = await glance.upload(image, login(alice), b"data")
    assert (response.status_code, response.headers["Retry-After"]) == (503, "10")
    proxy.hooks.clear()

    await service.update("glance", enabled=False)
    response = await glance.upload(image, login(alice), b"data")
    assert (response.status_code, "invalid_client" in response.text) == (403, True)
    assert await glance.start_import(image, login(alice), "web-download", uri=source.url) == 403
    assert await glance.status(image, login(alice)) == "queued"

    other = await glance.create(login(alice))
    for body, status in (({"stores": 1}, 400), ({"method": {"name": "glance-direct"}, "stores": ["unknown"]}, 409)):
        assert (await glance.call("POST", f"{other}/import", login(alice), json=body)).status_code == status
    assert await glance.start_import(other, login(alice), "web-download", "local", uri=source.url) == 202

    await service.update("glance", enabled=True)
    assert (await glance.upload(image, login(alice), PART)).status_code == 204
    assert await glance.holds(image, login(alice), PART)


async def test_other_requests_work_as_documented(glance, service, cloud, alice):
    imported, headers = await glance.create(login(alice)), {"X-Auth-Token": login(alice)}
    assert (await glance.upload(imported, login(alice), PART, to="stage")).status_code == 204
    method = {"method": {"name": "glance-direct"}}
    assert (await glance.call("POST", f"{imported}/import", login(alice), json=method)).status_code == 202
    url = glance.url + imported
    await to_thread(poll, lambda: requests.get(url, headers=headers).json()["status"] == "active", what="the import")
    assert await glance.holds(imported, login(alice), PART)
    assert len(await service.events("on_behalf_of.exchange")) == 1

    delegated = (await service.redeem(await service.grant(alice, token=login(alice)))).token
    image = await glance.create(delegated)
    assert (await glance.upload(image, delegated, PART)).status_code == 204
    assert await glance.holds(image, delegated, PART)

    assert (await glance.call("GET", "/info/stores", login(alice))).json()["stores"][0]["id"] == "objects"
    assert (await glance.call("GET", "/info/stores/detail", cloud.admin_token)).status_code == 500


def test_guide_shows_the_printed_store():
    template = (files("moorage.delegation.admin.snippets") / "glance.txt").read_text()
    store = template[template.index("[DEFAULT]") : template.index("$internal")]
    assert store in (ROOT / GUIDE).read_text()
