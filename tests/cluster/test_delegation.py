"""The delegation service from the chart, on two replicas with etcd."""

import re
import shutil
from dataclasses import dataclass

import pytest
import requests
import yaml
from tests.cluster.clients import ADMIN_PASSWORD, ADMIN_PROJECT, SYSTEM_SCOPE, call, continuously
from tests.cluster.cluster import SYSTEM, address
from tests.docs.commands import ROOT
from tests.real.certificates import Authority
from tests.real.etcd import Tls, etcd
from tests.real.process import Command, running

from moorage.delegation.spiffe.dev import DevAuthority

GUIDE = "docs/delegation/helm.md"
WORKLOAD = "statefulset/moorage-delegation"
HOST = f"moorage-delegation.{SYSTEM}.svc"


class _ServiceName(requests.adapters.HTTPAdapter):
    """Verify the Service's name when connecting to an IP address."""

    def init_poolmanager(self, *args, **kwargs):
        super().init_poolmanager(*args, assert_hostname=HOST, **kwargs)


@dataclass
class Deployed:
    values: dict
    ca_file: str
    heat: tuple

    def redeem(self, ip, grant):
        form = {"grant_type": "urn:openstack:params:oauth:grant-type:service-grant", "grant_id": grant}
        with requests.Session() as session:
            session.mount("https://", _ServiceName())
            url = f"{address(ip, 8444, 'https')}/v4/oauth2/default/token"
            try:
                return session.post(url, data=form, cert=self.heat, verify=self.ca_file, timeout=60).json()
            except requests.RequestException as error:
                raise AssertionError(str(error)) from None


def create_account(keystone):
    token, _ = keystone.login(scope=SYSTEM_SCOPE)
    api = f"{keystone.url}/v3"
    for user in call("GET", f"{api}/users?name=delegation&domain_id=default", token).json()["users"]:
        call("DELETE", f"{api}/users/{user['id']}", token)
    account = {"name": "delegation", "domain_id": "default", "password": "delegation-password"}
    user = call("POST", f"{api}/users", token, json={"user": account}).json()["user"]
    for role in call("GET", f"{api}/roles", token).json()["roles"]:
        if role["name"] in ("reader", "service"):
            call("PUT", f"{api}/system/users/{user['id']}/roles/{role['id']}", token)


@pytest.fixture(scope="module")
def deployed(cluster, keystone, tmp_path_factory):
    folder, files = tmp_path_factory.mktemp("delegation"), cluster.folder / "delegation-files"
    create_account(keystone)
    (cluster.folder / "keystone-password").write_text("delegation-password\n")
    cluster.follow("1. Store the secrets", GUIDE)

    authority = Authority()
    (files / "etcd-ca.pem").write_bytes(authority.pem)
    authority.issue(files, "etcd-client")
    spiffe = DevAuthority.create(folder / "spiffe", "cloud.example")
    spiffe.x509_svid("spiffe://cloud.example/service/delegation", files / "server", hosts=[HOST])
    heat = spiffe.x509_svid("spiffe://cloud.example/service/heat", folder / "heat")
    shutil.copy(spiffe.directory / "bundle.json", files)
    cluster.delete(SYSTEM, "secret/moorage-delegation")
    cluster.follow("Create the Secret", GUIDE)

    tls = Tls(files / "etcd-ca.pem", *authority.issue(folder, "member", (cluster.host,)))
    with etcd(folder, tls=tls, host=cluster.host) as store:
        # The guide's values, with files in place of SPIRE's CSI driver.
        values = yaml.safe_load(re.search(r"```yaml\n(.*?)```", (ROOT / GUIDE).read_text(), re.DOTALL)[1])
        service = values["delegationService"] | {"extraVolumes": [], "extraVolumeMounts": []}
        service["config"]["storage"]["endpoints"] = [store.url]
        # This Keystone has no cache and half a core. While a replica starts, a read can queue for over three seconds.
        service["config"]["keystone"]["timeout"] = 30
        service["config"]["spiffe"] = {"trust_domain": "cloud.example", "bundle_file": "bundle.json"}
        service["config"]["interface_internal"] = {"cert_file": "server.pem", "key_file": "server.key"}
        cluster.write_values(delegationService=service)
        assert "ok: Keystone account" in cluster.follow("3. Create the store and start", GUIDE)
        yield Deployed(service, str(spiffe.directory / "ca.pem"), tuple(map(str, heat)))
        cluster.delete("openstack", "delegatableservices", "--all")
        cluster.upgrade()
        cluster.delete(SYSTEM, "persistentvolumeclaims", "--all")  # a later run has another master key


def test_a_grant_is_redeemed_and_revoked_on_both_replicas(cluster, keystone, deployed, tmp_path):
    credentials = {"authURL": "http://keystone.openstack.svc:5000/v3", "username": "admin", "password": ADMIN_PASSWORD}
    cluster.store_secret("openstack", "delegation-admin", endpoint=f"http://{HOST}:8443", **credentials)
    cluster.apply("openstack", *cluster.example("delegation/heat.yaml"))
    client = cluster.wait("openstack", "delegatableservice/heat")["status"]["clientID"]
    token, login = keystone.login(scope=ADMIN_PROJECT)
    grants = f"{cluster.url(SYSTEM, 'moorage-delegation', 8443)}/v4/service-grants"
    wanted = {"grantee_client_id": client, "project_id": login["project"]["id"], "roles": [{"name": "member"}]}
    grant = call("POST", grants, token, json={"service_grant": wanted}).json()["service_grant"]["id"]

    def redeem_through_the_service():
        response = deployed.redeem(service_ip, grant)
        assert "access_token" in response, response

    # Dropping createStore replaces both pods.
    service_ip = cluster.get(SYSTEM, "service/moorage-delegation")["spec"]["clusterIP"]
    follow = ["moorage", "logs", "--follow", *WORKLOAD.split("/"), "--namespace", SYSTEM]
    with (
        running(Command("logs", follow, tmp_path, cluster.environment)) as logs,  # the old pods' logs name any cause
        continuously(redeem_through_the_service, 0.1) as redemptions,
    ):
        cluster.upgrade(delegationService=deployed.values)
        pods = cluster.settle(SYSTEM, WORKLOAD)
    assert redemptions.failures == [], logs.tail()
    assert [pod["spec"].get("initContainers") for pod in pods] == [None, None]

    ips = [pod["status"]["podIP"] for pod in pods]
    assert [deployed.redeem(ip, grant)["scope"] for ip in ips] == ["member reader"] * 2
    call("DELETE", f"{grants}/{grant}", token)
    assert [deployed.redeem(ip, grant)["error"] for ip in ips] == ["invalid_grant", "invalid_grant"]

    audit = ("/opt/moorage/bin/moorage", "delegation", "audit", "--grant", grant)
    for pod in pods:
        assert grant in cluster.kubectl("--namespace", SYSTEM, "exec", pod["metadata"]["name"], "--", *audit)
