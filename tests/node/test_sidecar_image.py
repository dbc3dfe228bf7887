"""Run the real sidecar image in front of a stand-in for Keystone that can respond slowly.

Rollouts lose no request although the port changes, and requests in flight finish when a pod is deleted.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import aiohttp
import pytest
from tests.keystone.service import given
from tests.node.support import rolled_out
from tests.waiting import until

import moorage
from moorage.core.meta import JsonObject, Key
from moorage.keystone.addresses import PORT
from moorage.keystone.delivery.apache.httpd import httpd_conf
from moorage.keystone.delivery.apache.proxy import SOCKET
from moorage.keystone.delivery.assembly.federation import CONFIG_VOLUME, METADATA_VOLUME, Mount
from moorage.keystone.service.manifests import children, draining
from moorage.keystone.service.manifests import templates as pods
from moorage.keystone.service.manifests.federated_pods import PORT as SIDECAR
from moorage.keystone.service.manifests.federated_pods import Sidecar, federated
from moorage.keystone.types.service import PROFILE
from moorage.kube.resources import DEPLOYMENTS, EVENTS, PODS, SECRETS, SERVICES
from moorage.node.images.store import Recipe
from moorage.openstack.workloads import manifests as workloads
from moorage.openstack.workloads import uwsgi

from .conftest import QUICK, Machine, api_server

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]

FOLDER = Path(moorage.__file__).parent / "keystone" / "service"
RECIPES = (
    Recipe(("moorage/keystone:*",), FOLDER / "image"),
    Recipe(("moorage/keystone-federation-proxy",), FOLDER / "sidecar"),
)
BASE = """\
ServerRoot /tmp
PidFile /tmp/apache2.pid
DefaultRuntimeDir /tmp
Mutex file:/tmp default
ServerName sidecar
Listen ${POD_IP}:5050
ErrorLog /dev/stderr
LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
LoadModule proxy_module /usr/lib/apache2/modules/mod_proxy.so
LoadModule proxy_http_module /usr/lib/apache2/modules/mod_proxy_http.so
LoadModule auth_openidc_module /usr/lib/apache2/modules/mod_auth_openidc.so
LoadModule auth_mellon_module /usr/lib/apache2/modules/mod_auth_mellon.so
KeepAlive Off
StartServers 1
ThreadsPerChild 25
MaxRequestWorkers 50
IncludeOptional /etc/keystone-federation-proxy/conf.d/*.conf
"""
PROXY = f'ProxyPass "/" "unix:{SOCKET}|http://localhost/" disablereuse=on\n'
STAND_IN = """\
import http.server, os, signal, socketserver, sys, threading, time
class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/slow":
            time.sleep(3)
        body = sys.argv[1].encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    def address_string(self):
        return "client"
    def log_message(self, *_):
        pass
class Local(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    request_queue_size = 100
class Remote(http.server.ThreadingHTTPServer):
    daemon_threads = False
if sys.argv[2].startswith("/"):
    server = Local(sys.argv[2], Answer)
else:
    server = Remote((sys.argv[2], 5000), Answer)
signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
server.serve_forever(poll_interval=0.02)
server.server_close()
"""
KEYSTONE = given.keystone({"deployment": {"replicas": 1, "preStopSleepSeconds": 1}})


def plain() -> JsonObject:
    """The template of plain API pods with the stand-in in place of Keystone."""
    template = pods.api_template(KEYSTONE, pods.Mounts("none"), "")
    api = {
        **template["spec"]["containers"][0],
        "command": ["python3", "-c", STAND_IN, "plain", "$(POD_IP)"],
        "env": [{"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}],
        "volumeMounts": [],
    }
    kept = {"terminationGracePeriodSeconds", "securityContext"}
    spec = {name: value for name, value in template["spec"].items() if name in kept}
    return {"metadata": template["metadata"], "spec": {**spec, "containers": [api], "volumes": []}}


def with_sidecar() -> JsonObject:
    """The same template with the sidecar in front."""
    image = "moorage/keystone-federation-proxy"
    mounts = (
        Mount(CONFIG_VOLUME, "httpd-base.conf", "httpd-base.conf"),
        Mount(CONFIG_VOLUME, "proxy.conf", "conf.d/proxy.conf"),
        Mount(METADATA_VOLUME, "acme.provider", "metadata/idp.acme.test%2Fa.provider"),
    )
    template = federated(KEYSTONE, plain(), Sidecar(image, "files", mounts))
    template["spec"]["containers"][0]["command"] = ["python3", "-c", STAND_IN, "federated", SOCKET]
    return template


def deployment(template: JsonObject, replicas: int = 2) -> JsonObject:
    manifest = in_default(children.deployment(KEYSTONE, template))
    manifest["spec"]["replicas"] = replicas
    return manifest


def in_default(obj: JsonObject) -> JsonObject:
    meta = {"name": obj["metadata"]["name"], "namespace": "default", "labels": obj["metadata"]["labels"]}
    return {**obj, "metadata": meta}


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Machine]:
    """A node with both images, the sidecar's files and the Service."""
    async with api_server(tmp_path) as client:
        found = Machine(tmp_path, client, replace(QUICK, recipes=RECIPES))
        await found.start()
        files = {"httpd-base.conf": BASE, "proxy.conf": PROXY, "acme.provider": "{}"}
        meta = {"name": "files", "namespace": "default"}
        await client.create(SECRETS, {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "stringData": files})
        await client.create(SERVICES, in_default(workloads.service(KEYSTONE.instance)))
        try:
            yield found
        finally:
            await found.stop()


async def url(env: Machine) -> str:
    service = await env.client.get(SERVICES, Key("default", "keystone"))
    return f"http://{service['spec']['clusterIP']}:5000"


async def get_text(address: str, path: str = "/v3") -> str:
    """GET on a new connection, and return the body, the error status or the exception."""
    try:
        async with aiohttp.ClientSession() as session, session.get(address + path) as response:
            return await response.text() if response.status == 200 else str(response.status)
    except aiohttp.ClientError as error:
        return repr(error)


async def roll(env: Machine, template: JsonObject) -> Counter[str]:
    """Roll the Deployment to another template under load, and count the responses."""
    answers: Counter[str] = Counter()
    ended = asyncio.Event()

    async def send_requests() -> None:
        address = await url(env)
        while not ended.is_set():
            answers[await get_text(address)] += 1

    tasks = [asyncio.create_task(send_requests()) for _ in range(3)]
    await env.client.apply(DEPLOYMENTS, deployment(template))
    await env.until(DEPLOYMENTS, "keystone", rolled_out)
    ended.set()
    await asyncio.gather(*tasks)
    return answers


@pytest.mark.case("C19")
async def test_adding_and_removing_the_sidecar_loses_no_request(env: Machine) -> None:
    """The Service selects the port by name, which is 5000 in plain pods and 5050 in federated ones."""
    await env.client.apply(DEPLOYMENTS, deployment(plain()))
    await env.until(DEPLOYMENTS, "keystone", rolled_out)
    assert await get_text(await url(env)) == "plain"
    there = await roll(env, with_sidecar())
    assert set(there) == {"plain", "federated"}, there
    assert await get_text(await url(env)) == "federated"
    back = await roll(env, plain())
    assert set(back) == {"plain", "federated"}, back


@pytest.mark.case("C19")
def test_real_configuration_disables_keep_alive() -> None:
    """A request on an idle connection to a terminating pod would be lost."""
    assert "KeepAlive Off" in httpd_conf(None).splitlines()


@pytest.mark.case("C19")
async def test_request_in_flight_finishes_when_its_pod_is_deleted(env: Machine) -> None:
    await env.client.apply(DEPLOYMENTS, deployment(with_sidecar(), 1))
    await env.until(DEPLOYMENTS, "keystone", rolled_out)
    (pod,) = (await env.client.list(PODS, "default")).items
    slow = [asyncio.create_task(get_text(await url(env), "/slow")) for _ in range(5)]
    await until(lambda: _connected(env))
    await env.client.delete(PODS, Key("default", pod["metadata"]["name"]))
    assert await asyncio.gather(*slow) == ["federated"] * 5
    await env.gone(PODS, pod["metadata"]["name"])
    events = (await env.client.list(EVENTS, "default")).items
    assert "FailedPreStopHook" not in {event["reason"] for event in events}


@pytest.mark.case("C19")
async def test_keystone_does_not_wait_for_a_sidecar_that_never_started(env: Machine) -> None:
    template = with_sidecar()
    template["spec"]["terminationGracePeriodSeconds"] = 3600
    keystone, proxy = template["spec"]["containers"]
    keystone["lifecycle"]["preStop"]["exec"]["command"][-3:] = ["0", "3500", str(SIDECAR)]
    proxy["image"] = "moorage/nothing"
    await env.client.apply(DEPLOYMENTS, deployment(template, 1))
    await until(lambda: _only_keystone_runs(env), seconds=600)  # includes building the image
    (pod,) = (await env.client.list(PODS, "default")).items
    await env.client.apply(DEPLOYMENTS, deployment(template, 0))
    await env.gone(PODS, pod["metadata"]["name"])


async def _only_keystone_runs(env: Machine) -> bool:
    """Whether Keystone's container runs, and the sidecar's does not."""
    pods_ = (await env.client.list(PODS, "default")).items
    statuses = [
        (item["name"], "running" in item["state"])
        for pod in pods_
        for item in pod["status"].get("containerStatuses") or ()
    ]
    return sorted(statuses) == [("federation-proxy", False), ("keystone", True)]


async def _connected(env: Machine) -> bool:
    """Whether a later request has been served, which means that the slow ones have reached the stand-in."""
    return await get_text(await url(env)) == "federated"


ONE_AT_A_TIME = """\
import time
def application(environ, start_response):
    time.sleep(0.75 if environ["PATH_INFO"] == "/slow" else 0)
    start_response("200 OK", [])
    return [b"answered"]
"""
SHORT = given.keystone(
    {
        "deployment": {"replicas": 1, "preStopSleepSeconds": 1, "terminationGracePeriodSeconds": 16},
        "uwsgi": {"processes": 1},
    }
)


def with_uwsgi(template: JsonObject, socket: str = "") -> JsonObject:
    """The template with the real uWSGI, one slow worker, and the hooks and grace period of SHORT."""
    argv = uwsgi.command(PROFILE, SHORT.spec.uwsgi, SHORT.spec.pods, socket=socket)
    at = argv.index("--module")
    argv[at : at + 2] = ["--eval", ONE_AT_A_TIME]
    template["spec"]["containers"][0]["command"] = argv
    template["spec"]["terminationGracePeriodSeconds"] = SHORT.spec.pods.grace
    behind = [draining.uwsgi_hook(SHORT.spec, SIDECAR), draining.proxy_hook(SHORT.spec)]
    hooks = behind if socket else [uwsgi.drain_hook(SHORT.spec.pods, PORT)]
    for container, hook in zip(template["spec"]["containers"], hooks, strict=True):
        container["lifecycle"] = {"preStop": {"exec": {"command": hook}}}
    return template


@pytest.mark.case("C19")
@pytest.mark.parametrize("which", ["plain", "federated"])
async def test_queued_requests_finish_when_the_pod_is_deleted(env: Machine, which: str) -> None:
    """The queue takes nine seconds and the preStop pause only one, so uWSGI alone would drop requests."""
    template = with_uwsgi(plain()) if which == "plain" else with_uwsgi(with_sidecar(), SOCKET)
    await env.client.apply(DEPLOYMENTS, deployment(template, 1))
    await env.until(DEPLOYMENTS, "keystone", rolled_out)
    (pod,) = (await env.client.list(PODS, "default")).items
    waiting = [asyncio.create_task(get_text(await url(env), "/slow")) for _ in range(12)]
    await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
    await env.client.delete(PODS, Key("default", pod["metadata"]["name"]))
    assert Counter(await asyncio.gather(*waiting)) == {"answered": 12}
    await env.gone(PODS, pod["metadata"]["name"])
    events = (await env.client.list(EVENTS, "default")).items
    assert "FailedPreStopHook" not in {event["reason"] for event in events}


async def test_sidecar_files_are_regular_and_its_root_is_read_only(env: Machine) -> None:
    await env.client.apply(DEPLOYMENTS, deployment(with_sidecar(), 1))
    await env.until(DEPLOYMENTS, "keystone", rolled_out)
    template = with_sidecar()
    folder = "/etc/keystone-federation-proxy"
    script = (
        f"cd {folder}; for f in httpd-base.conf conf.d/proxy.conf 'metadata/idp.acme.test%2Fa.provider'; do "
        'stat -c "%F %a %u %n" "$f"; done; touch /x 2>/dev/null || echo refused'
    )
    pod_spec = {**template["spec"], "restartPolicy": "Never"}
    looking = {**pod_spec["containers"][1], "name": "main", "command": ["sh", "-c", script]}
    for probe in ("startupProbe", "readinessProbe", "livenessProbe", "lifecycle"):
        looking.pop(probe)
    meta = {"name": "look", "namespace": "default"}
    await env.client.create(
        PODS,
        {"apiVersion": "v1", "kind": "Pod", "metadata": meta,
         "spec": {**pod_spec, "containers": [looking], "nodeName": "local"}},
    )  # fmt: skip
    await env.until(PODS, "look", lambda found: (found.get("status") or {}).get("phase") in ("Succeeded", "Failed"))
    lines = env.log("look")
    assert [line.split()[0] for line in lines[:3]] == ["regular"] * 3, lines
    assert {line.split()[3] for line in lines[:3]} == {"42424"}
    assert {line.split()[2] for line in lines[:3]} == {"400"}
    assert lines[-1] == "refused"
