"""One of two nodes loses packets or has a wrong clock. Keystone, etcd, HAProxy and `auth_token` are real."""

import asyncio
import subprocess
import time
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from urllib.parse import urlsplit

import pytest
import requests
import webob
from keystoneauth1.session import Session
from keystonemiddleware import auth_token
from oslo_config import cfg
from tests.delegation.harness import HEAT, Service, running_service
from tests.delegation.store.pool import HOSTS, Pool
from tests.real.delegation.cloud import running_cloud
from tests.real.etcd_cluster import etcd_cluster
from tests.real.firewall import firewall
from tests.real.network import loopback_only
from tests.real.process import poll

from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.models import utcnow
from moorage.delegation.tokens.request import JWT_BEARER
from moorage_auth.plugins import ServiceGrant

pytestmark = pytest.mark.acceptance
GROUPS = dict(zip(HOSTS, (4211, 4212), strict=True))
HEALTHY, FAULTY = HOSTS


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    with loopback_only(), running_cloud(tmp_path_factory.mktemp("keystone")) as running:
        yield running


@dataclass
class Site:
    service: Service
    """Prepares the shared store. It is not behind the load balancer."""
    pool: Pool
    storage: dict
    ports: dict
    grant: dict

    def start(self):
        self.pool.start(self.service.directory, self.storage, keystone={"timeout": 5})

    def node_url(self, host):
        return f"http://{host}:{self.pool.port}"

    def assertion(self):
        return self.service.authority.jwt_svid(HEAT, f"{self.pool.url}/v4/oauth2/default/token")

    def redeem(self, url, assertion=None, grant=None):
        form = {"grant_type": SERVICE_GRANT, "grant_id": (grant or self.grant)["id"]}
        form |= {"client_assertion_type": JWT_BEARER, "client_assertion": assertion or self.assertion()}
        return requests.post(f"{url}/v4/oauth2/default/token", data=form)

    def log_in_with_plugin(self):
        svid = self.pool.folder / "svid"
        svid.write_text(self.assertion())
        plugin = ServiceGrant(self.pool.url, grant_id=self.grant["id"], domain_id="default", assertion_source=str(svid))
        return Session(plugin).get_token()

    def stock_api(self):
        """Return a function that sends a token to an API, which keeps its connection to the facade open."""
        config = cfg.ConfigOpts()
        config([], default_config_files=[], default_config_dirs=[])
        options = self.pool.cloud.authtoken_options | {"auth_url": f"{self.pool.url}/v3", "token_cache_time": "-1"}
        api = auth_token.AuthProtocol(webob.Response(), options | {"oslo_config_config": config})
        return lambda token: webob.Request.blank("/", headers={"X-Auth-Token": token}).get_response(api).status_code

    def readiness(self, path):
        return [response.status_code for response in self.pool.probes(path)]

    def validations(self):
        series = 'duration_seconds_count{operation="validate_token"'
        return [
            sum(float(line.split()[-1]) for line in response.text.splitlines() if series in line)
            for response in self.pool.probes("/metrics")
        ]

    def wait_for_haproxy(self, text):
        poll(lambda: text in self.pool.haproxy.log.read_text(), what=f"HAProxy logs {text!r}", limit=60)


@pytest.fixture
async def site(cloud, tmp_path):
    async with etcd_cluster(tmp_path / "etcd") as cluster:
        storage = {"backend": "etcd", "endpoints": ",".join(member.url for member in cluster.members)}
        ports = {"etcd": [member.port for member in cluster.members], "Keystone": [urlsplit(cloud.url).port]}
        async with running_service(cloud, tmp_path / "setup", storage=storage) as service:
            await service.register(jwt=True)
            with ExitStack() as stack:
                wrappers = {host: ["setpriv", f"--regid={group}", "--keep-groups"] for host, group in GROUPS.items()}
                pool = Pool(tmp_path, cloud, stack, wrappers)
                yield Site(service, pool, storage, ports, await service.grant(cloud.alice))


def cut_one_node_then_both(site, dependency):
    with firewall(GROUPS.values()) as network:
        site.start()
        call = site.stock_api()
        token = site.log_in_with_plugin()
        before = site.validations()
        assert call(token) == 200
        [used] = (number for number, count in enumerate(site.validations()) if count > before[number])

        network.cut(GROUPS[HOSTS[used]], site.ports[dependency])
        if dependency == "etcd":  # a node without Keystone would use up the JWT-SVID
            assert all(site.log_in_with_plugin() for _ in range(2))
        site.wait_for_haproxy(f"ready/node{used + 1} is DOWN")

        assert [call(token) for _ in range(10)] == [503] + [200] * 9
        assert site.readiness("/readyz/node") == [503 if number == used else 200 for number in range(2)]
        if dependency == "etcd":
            poll(lambda: site.redeem(site.node_url(HOSTS[used])).elapsed < timedelta(seconds=0.5), what="a quick 503")

        network.cut(GROUPS[HOSTS[1 - used]], site.ports[dependency])
        site.wait_for_haproxy("backend 'ready' has no server available")
        assert site.readiness("/readyz/node") == [200, 200]
        if dependency == "etcd":
            site.pool.assert_keystone_passes()
        else:
            assert requests.get(f"{site.pool.url}/v4/oauth2/default/jwks").ok

        network.heal()
        poll(lambda: all(site.redeem(site.node_url(host)).ok for host in HOSTS), what="both nodes issue tokens")


@pytest.mark.parametrize("dependency", ["etcd", "Keystone"])
async def test_callers_leave_a_node_that_is_cut_off(site, dependency):
    await asyncio.to_thread(cut_one_node_then_both, site, dependency)


def faketime(seconds):
    [library] = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
    return [
        "env",
        f"LD_PRELOAD={library}",
        f"FAKETIME={seconds:+d}",
        "FAKETIME_DONT_FAKE_MONOTONIC=1",
        "NO_FAKE_STAT=1",
    ]


def assert_only_the_faulty_node_stops(site, words):
    pool = site.pool
    assert site.readiness("/readyz") == site.readiness("/readyz/node") == [200, 503]
    assert words in pool.probes("/readyz")[1].text

    check = subprocess.run(pool.argv(FAULTY, "check"), cwd=pool.folder / FAULTY, capture_output=True, text=True)
    assert check.returncode != 0
    assert words in check.stderr

    assert site.redeem(site.node_url(FAULTY)).status_code == 503
    assert all(site.log_in_with_plugin() for _ in range(4))


async def test_a_fast_node_expires_nothing(site, alice):
    expiring = await site.service.grant(alice, expires_at=(utcnow() + timedelta(minutes=9)).isoformat())
    site.pool.wrappers[FAULTY] = faketime(600)

    def run():
        site.start()
        used = site.assertion()
        assert site.redeem(site.node_url(HEALTHY), used).ok
        assert_only_the_faulty_node_stops(site, "seconds ahead of Keystone's")

        log = site.pool.folder / FAULTY / "serve.log"
        poll(lambda: "check_clock" in log.read_text(), what="the fast node's maintenance", limit=90)
        time.sleep(3)  # the rest of that round leaves no trace to wait for

        assert site.redeem(site.node_url(HEALTHY), used).status_code == 401
        assert site.redeem(site.node_url(HEALTHY), grant=expiring).ok

    await asyncio.to_thread(run)


async def test_a_slow_node_acknowledges_no_revocation_of_operations(site, cloud, alice):
    site.pool.wrappers[FAULTY] = faketime(-120)
    body = {"operation_revocation": {"client_id": site.service.client_ids["heat"], "user_id": alice.id}}

    def revoke(host):
        url = f"{site.node_url(host)}/v4/operation-revocations"
        return requests.post(url, json=body, headers={"X-Auth-Token": cloud.system_token}).status_code

    def run():
        site.start()
        assert_only_the_faulty_node_stops(site, "seconds behind Keystone's")
        assert [revoke(FAULTY), revoke(HEALTHY)] == [503, 204]

    await asyncio.to_thread(run)


async def test_keystones_tokens_pass_if_its_clock_differs_from_every_nodes(site):
    site.pool.wrappers = dict.fromkeys(HOSTS, faketime(600))

    def run():
        site.start()
        site.wait_for_haproxy("backend 'ready' has no server available")
        assert site.readiness("/readyz/node") == [200, 200]
        site.pool.assert_keystone_passes()

    await asyncio.to_thread(run)
