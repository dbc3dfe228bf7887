"""Set up and call the delegation service that the chart runs."""

import json
import shutil
from dataclasses import dataclass
from pathlib import Path

import requests
from tests.cluster.clients import ADMIN_PASSWORD, ADMIN_PROJECT, SYSTEM_SCOPE, Keystone, call
from tests.cluster.cluster import SYSTEM, Cluster, address

from moorage.delegation.spiffe.dev import DevAuthority

GUIDE = "docs/delegation/helm.md"
WORKLOAD = "statefulset/moorage-delegation"
HOST = f"moorage-delegation.{SYSTEM}.svc"
SPIFFE_FILES = {
    "spiffe": {"trust_domain": "cloud.example", "bundle_file": "bundle.json"},
    "interface_internal": {"cert_file": "server.pem", "key_file": "server.key"},
}
"""The configuration that takes the place of SPIRE's CSI driver."""


class _ServiceName(requests.adapters.HTTPAdapter):
    """Verify the Service's name when connecting to an IP address."""

    def init_poolmanager(self, *args, **kwargs):
        super().init_poolmanager(*args, assert_hostname=HOST, **kwargs)


def _session():
    session = requests.Session()
    session.mount("https://", _ServiceName())
    return session


@dataclass
class Delegation:
    """The service as seen by Keystone's administrator, who grants, and by Heat, which redeems."""

    cluster: Cluster
    keystone: Keystone
    files: Path
    """The contents of the service's Secret."""
    ca_file: str
    heat: tuple
    public_scheme: str = "http"

    @classmethod
    def prepare(cls, cluster, keystone, folder):
        """Create the service's Keystone account and its files."""
        files = cluster.folder / "delegation-files"
        _create_account(keystone)
        (cluster.folder / "keystone-password").write_text("delegation-password\n")
        cluster.follow("1. Store the secrets", GUIDE)
        spiffe = DevAuthority.create(folder / "spiffe", "cloud.example")
        spiffe.x509_svid("spiffe://cloud.example/service/delegation", files / "server", hosts=[HOST])
        heat = spiffe.x509_svid("spiffe://cloud.example/service/heat", folder / "heat")
        shutil.copy(spiffe.directory / "bundle.json", files)
        return cls(cluster, keystone, files, str(spiffe.directory / "ca.pem"), tuple(map(str, heat)))

    def store_files(self):
        self.cluster.delete(SYSTEM, "secret/moorage-delegation")
        self.cluster.follow("Create the Secret", GUIDE)

    @property
    def service_ip(self):
        return self.cluster.get(SYSTEM, "service/moorage-delegation")["spec"]["clusterIP"]

    def register_heat(self, namespace):
        """Register Heat from the namespace of the Keystone, and return its client ID."""
        login = {"authURL": f"http://keystone.{namespace}.svc:5000/v3", "username": "admin", "password": ADMIN_PASSWORD}
        self.cluster.store_secret(namespace, "delegation-admin", endpoint=f"http://{HOST}:8443", **login)
        self.cluster.apply(namespace, *self.cluster.example("delegation/heat.yaml"))
        return self.cluster.wait(namespace, "delegatableservice/heat")["status"]["clientID"]

    def grant(self, client):
        token, login = self.keystone.login(scope=ADMIN_PROJECT)
        wanted = {"grantee_client_id": client, "project_id": login["project"]["id"], "roles": [{"name": "member"}]}
        return self._call("POST", "", token, json={"service_grant": wanted}).json()["service_grant"]["id"]

    def grant_to_service_account(self, namespace, name):
        """Grant to a workload of the same name, with this cluster's issuer and keys, and return the grant."""
        discovery = json.loads(self.cluster.kubectl("get", "--raw", "/.well-known/openid-configuration"))
        keys = json.loads(self.cluster.kubectl("get", "--raw", "/openid/v1/jwks"))["keys"]
        subject = f"system:serviceaccount:{namespace}:{name}"
        workload = {"name": name, "issuer": discovery["issuer"], "subject": subject, "keys": keys}

        token, login = self.keystone.login(scope=ADMIN_PROJECT)
        wanted = {"grantee_workload": workload, "project_id": login["project"]["id"], "roles": [{"name": "member"}]}
        return self._call("POST", "", token, json={"service_grant": wanted}).json()["service_grant"]

    def revoke(self, grant):
        self._call("DELETE", f"/{grant}", self.keystone.login(scope=ADMIN_PROJECT)[0])

    def redeem(self, ip, grant):
        form = {"grant_type": "urn:openstack:params:oauth:grant-type:service-grant", "grant_id": grant}
        with _session() as session:
            url = f"{address(ip, 8444, 'https')}/v4/oauth2/default/token"
            try:
                return session.post(url, data=form, cert=self.heat, verify=self.ca_file, timeout=60).json()
            except requests.RequestException as error:
                raise AssertionError(str(error)) from None

    def command(self, pod, *words):
        """Run `moorage delegation` in a pod, and return its output."""
        program = ("/opt/moorage/bin/moorage", "delegation")
        return self.cluster.kubectl("--namespace", SYSTEM, "exec", pod["metadata"]["name"], "--", *program, *words)

    def _call(self, method, path, token, **options):
        url = f"{address(self.service_ip, 8443, self.public_scheme)}/v4/service-grants{path}"
        with _session() as session:
            return call(method, url, token, client=session, verify=self.ca_file, **options)


def _create_account(keystone):
    token, _ = keystone.login(scope=SYSTEM_SCOPE)
    api = f"{keystone.url}/v3"
    for user in call("GET", f"{api}/users?name=delegation&domain_id=default", token).json()["users"]:
        call("DELETE", f"{api}/users/{user['id']}", token)
    account = {"name": "delegation", "domain_id": "default", "password": "delegation-password"}
    user = call("POST", f"{api}/users", token, json={"user": account}).json()["user"]
    for role in call("GET", f"{api}/roles", token).json()["roles"]:
        if role["name"] in ("reader", "service"):
            call("PUT", f"{api}/system/users/{user['id']}/roles/{role['id']}", token)
