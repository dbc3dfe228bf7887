"""The two ways to apply a backend: to a Keystone that the operator runs, and to an existing one with `--state`."""

import json
import os
import socket
from contextlib import contextmanager
from string import Template

import requests
import yaml
from tests.cli.runner import run_moorage
from tests.e2e.sign_on.cloud import PROJECT, sign_on_cloud
from tests.real.existing_cloud import CLOUD, existing_cloud
from tests.real.process import poll

from moorage.core.conditions import is_ready
from moorage.core.meta import controller_of


def _resource(api_version, kind, name, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": "openstack"}, **fields}


class Site:
    """The folder `old` has the working manifests, and `new` the edited ones."""

    def __init__(self, folder, cloud):
        self.folder = folder
        self.cloud = cloud

    def attach(self, source):
        self.source = source
        self.write("old", source.manifest)
        self.restore()

    def restore(self):
        done = self.apply("old")
        assert done.returncode == 0, done.stdout + done.stderr

    def write(self, name, manifest):
        variables = self.source.variables | {"keystone": self.reference, "keystone_typo": "{name: typo}"}
        folder = self.folder / name
        folder.mkdir(exist_ok=True)
        (folder / "backend.yaml").write_text(Template(manifest).substitute(variables))
        (folder / "others.yaml").write_text(yaml.safe_dump_all(self.others()))

    def others(self):
        return [_resource("v1", "Secret", name, stringData=data) for name, data in self.source.secrets.items()]

    def run(self, arguments):
        return run_moorage(arguments.split(), self.folder, env=os.environ | self.variables)

    def access(self):
        """Log everybody in. Return pairs of a person and something that they have: an account or a role."""
        found = set()
        for person in self.source.roles:
            if token := self.source.log_in(person):
                user = self.authenticate("token", {"id": token}).json()["token"]["user"]
                scoped = self.authenticate("token", {"id": token}, PROJECT).json().get("token", {})
                found.add((person, f"account {user['name']} {user['id']}"))
                found |= {(person, role["name"]) for role in scoped.get("roles", ())}

        return found


class Operator(Site):
    reference = "{name: keystone}"

    @classmethod
    @contextmanager
    def open(cls, folder):
        with sign_on_cloud(folder) as cloud:
            yield cls(folder, cloud)

    @property
    def variables(self):
        return self.cloud.variables

    def authenticate(self, method, credential, project=""):
        return self.cloud.authenticate(method, credential, project)

    def apply(self, name, timeout="5m"):
        done = self.run(f"apply -f {name} --wait --timeout {timeout}")
        poll(self._has_one_pod, what="the rollout has ended", limit=300, interval=0.5)
        return done

    def _has_one_pod(self):
        pods = json.loads(self.run("get pods -n openstack -o json").stdout)["items"]
        return [is_ready(pod) for pod in pods if controller_of(pod).kind == "ReplicaSet"] == [True]


class State30(Site):
    reference = "{name: cloud, kind: ExternalKeystone}"
    release = 30

    @classmethod
    @contextmanager
    def open(cls, folder):
        with existing_cloud(folder / "cloud", release=cls.release, domain_configurations_from_database=True) as cloud:
            cloud.admin("POST", "/projects", {"project": {"name": PROJECT, "domain_id": "default"}})
            yield cls(folder, cloud)

    @property
    def variables(self):
        return {"OS_CLIENT_CONFIG_FILE": str(self.cloud.clouds_yaml)}

    def attach(self, source):
        (self.cloud.etc / "ldap-ca.pem").write_text(source.secrets.get("ca", {}).get("ca.crt", ""))
        super().attach(source)

    def access(self):
        """A cached user or role would hide the effect of an edit for minutes."""
        with socket.create_connection(("127.0.0.1", self.cloud.memcached_port)) as memcached:
            memcached.sendall(b"flush_all\r\n")
            assert memcached.recv(16) == b"OK\r\n"
        return super().access()

    def others(self):
        spec = {
            "authURL": self.cloud.url,
            "adminCredential": {"passwordSecretRef": {"name": "unused"}},
            "domainConfig": "API",
            "ldapCAFile": "/etc/keystone/ldap-ca.pem",
        }
        keystone = _resource("keystone.openstack.c5c3.io/v1alpha1", "ExternalKeystone", "cloud", spec=spec)
        return [*super().others(), keystone]

    def authenticate(self, method, credential, project=""):
        scope = {"scope": {"project": {"name": project, "domain": {"id": "default"}}}} if project else {}
        auth = {"identity": {"methods": [method], method: credential}, **scope}
        return requests.post(f"{self.cloud.url}/auth/tokens", json={"auth": auth}, timeout=60)

    def apply(self, name, timeout=None):
        return self.run(f"apply -f {name} --os-cloud {CLOUD} --state state.json --yes")


class State25(State30):
    release = 25
