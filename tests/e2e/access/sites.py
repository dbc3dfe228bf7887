"""The two ways to apply a backend: to a Keystone that the operator runs, and to an existing one with `--state`."""

import json
import os
import shutil
import socket
from configparser import ConfigParser
from contextlib import ExitStack, contextmanager
from string import Template
from uuid import uuid4

import requests
import yaml
from tests.cli.runner import run_moorage
from tests.e2e.example import QUICK
from tests.e2e.federation.existing import DIRECTORY, NATIVE
from tests.e2e.federation.federated_keystone import DASHBOARD
from tests.e2e.one_machine.cached_keystone import Memcached
from tests.e2e.sign_on.cloud import PROJECT, sign_on_cloud
from tests.real.certificates import Authority
from tests.real.existing_cloud import ADMIN_PROJECT, CLOUD, existing_cloud
from tests.real.process import poll

from moorage.core.conditions import is_ready
from moorage.core.meta import controller_of


def _resource(api_version, kind, name, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": "openstack"}, **fields}


def output_of(done):
    return (done.stdout + done.stderr).rstrip()


def people_in(access):
    return {person for person, _ in access}


class Site:
    """The folder `old` has the working manifests, and `new` the edited ones."""

    memcached_port = None

    def __init__(self, folder, cloud):
        self.folder = folder
        self.cloud = cloud
        self.deleted_secrets = {}

    def attach(self, source):
        self.source = source
        self.write("old", source.manifest)
        self.restore()

    def check_working(self):
        """Record everybody's access as `working`, and compare it with the source's description."""
        roles = self.source.roles
        self.working = self.access()

        assert people_in(self.working) == {person for person, role in roles.items() if role is not None}
        assert self.working >= {(person, role) for person, role in roles.items() if role}

    def restore(self, *, force=False):
        done = self.apply("old")
        if force and done.returncode:
            forced = self.run(f"force-rollout KeystoneIdentityBackend {self.source.name} {self.target}")
            assert forced.returncode == 0, output_of(done) + output_of(forced)
            done = self.apply("old")

        assert done.returncode == 0, output_of(done)

    def apply(self, name, timeout="5m"):
        done = self.run_apply(name, timeout)
        self.settle()
        return done

    def delete_backend(self, name):
        return self.delete(f"{name}/backend.yaml")

    def settle(self):
        """Wait for whatever may still change after a command."""

    def flush_cache(self):
        """Empty Keystone's cache, in which a user or role would hide the effect of an edit for minutes."""
        if self.memcached_port:
            with socket.create_connection(("127.0.0.1", self.memcached_port)) as memcached:
                memcached.sendall(b"flush_all\r\n")
                assert memcached.recv(16) == b"OK\r\n"

    def write(self, name, manifest, secrets=None):
        """`secrets` maps names to changed data, or to None for a Secret that is deleted."""
        variables = self.source.variables | {"keystone": self.reference, "keystone_typo": "{name: typo}"}
        folder = self.folder / name
        folder.mkdir(exist_ok=True)
        (folder / "backend.yaml").write_text(self.adapted(Template(manifest).substitute(variables)))

        changes = secrets or {}
        self.deleted_secrets[name] = [secret for secret, data in changes.items() if data is None]
        resources = [
            _resource("v1", "Secret", secret, stringData=data | changes.get(secret, {}))
            for secret, data in self.source.secrets.items()
            if secret not in self.deleted_secrets[name]
        ]
        (folder / "others.yaml").write_text(yaml.safe_dump_all([*resources, *self.others()]))

    def adapted(self, manifest):
        return manifest

    def others(self):
        return []

    def run(self, arguments):
        return run_moorage(arguments.split(), self.folder, env=os.environ | self.variables)

    def request(self, method, path, headers=None, **body):
        return requests.request(
            method, self.url + path, json=body or None, headers=headers, verify=self.ca_file, timeout=60
        )

    def authenticate(self, method, credential, project=""):
        scope = {"scope": {"project": {"name": project, "domain": {"id": "default"}}}} if project else {}
        auth = {"identity": {"methods": [method], method: credential}, **scope}
        return self.request("POST", "/auth/tokens", auth=auth)

    def create_credential(self, token):
        """Return a new application credential of the token's user, or None if they have no role on the project."""
        scoped = self.authenticate("token", {"id": token}, PROJECT)
        if not scoped.ok:
            return None

        path = f"/users/{scoped.json()['token']['user']['id']}/application_credentials"
        headers = {"X-Auth-Token": scoped.headers["X-Subject-Token"]}
        created = self.request("POST", path, headers, application_credential={"name": uuid4().hex}).json()
        return {field: created["application_credential"][field] for field in ("id", "secret")}

    def access(self):
        """Log everybody in. Return pairs of a person and something that they have: an account or a role."""
        self.flush_cache()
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
    target = "-n openstack"

    @classmethod
    @contextmanager
    def open(cls, folder):
        with sign_on_cloud(folder) as cloud:
            yield cls(folder, cloud)

    @property
    def variables(self):
        return self.cloud.variables

    @property
    def url(self):
        return f"{self.cloud.base}/v3"

    @property
    def base(self):
        return self.cloud.base

    @property
    def authority(self):
        return self.cloud.authority

    @property
    def ca_file(self):
        return str(self.folder / "ca.crt")

    def admin_token(self):
        return self.cloud.admin_token()

    def sp_metadata(self):
        return self.run("keystone saml-metadata -n openstack").stdout

    def configure(self, sections):
        """Restart Keystone with these sections of keystone.conf, instead of those of an earlier call."""
        with self.cloud.editing("keystone.yaml") as spec:
            usual = QUICK["extraConfig"]
            spec["extraConfig"] = {name: usual.get(name, {}) | sections.get(name, {}) for name in usual | sections}
        self.cloud.apply()
        self.settle()

    def run_apply(self, name, timeout="5m"):
        for secret in self.deleted_secrets[name]:
            deleted = self.run(f"delete Secret {secret} -n openstack")
            assert deleted.returncode == 0, output_of(deleted)

        return self.run(f"apply -f {name} --wait --timeout {timeout}")

    def delete(self, name):
        done = self.run(f"delete -f {name}")
        self.settle()
        return done

    def settle(self):
        poll(self._has_one_pod, what="the rollout has ended", limit=300, interval=0.5)

    def _has_one_pod(self):
        pods = json.loads(self.run("get pods -n openstack -o json").stdout)["items"]
        return [is_ready(pod) for pod in pods if controller_of(pod).kind == "ReplicaSet"] == [True]


class CachedOperator(Operator):
    @classmethod
    @contextmanager
    def open(cls, folder):
        with ExitStack() as stack, super().open(folder) as site:
            server = Memcached(folder, stack)
            site.memcached_port = server.port
            with site.cloud.editing("keystone.yaml") as spec:
                spec["cache"] = {"servers": [server.address]}
            site.cloud.apply()
            yield site


class State30(Site):
    reference = "{name: cloud, kind: ExternalKeystone}"
    target = "--state state.json"
    release = 30
    options = f"--os-cloud {CLOUD} --state state.json --yes"

    @classmethod
    def serve_cloud(cls, folder):
        return existing_cloud(folder, release=cls.release, domain_configurations_from_database=True)

    @classmethod
    @contextmanager
    def open(cls, folder):
        with cls.serve_cloud(folder / "cloud") as cloud:
            cloud.admin("POST", "/projects", {"project": {"name": PROJECT, "domain_id": "default"}})
            yield cls(folder, cloud)

    @property
    def variables(self):
        return {"OS_CLIENT_CONFIG_FILE": str(self.cloud.clouds_yaml)}

    @property
    def url(self):
        return self.cloud.url

    @property
    def ca_file(self):
        return str(self.cloud.trusted_cas)

    @property
    def memcached_port(self):
        return self.cloud.memcached_port

    def admin_token(self):
        return self.cloud.login("admin", self.cloud.password, scope=ADMIN_PROJECT).token

    def configure(self, sections):
        """Restart Keystone with these sections of keystone.conf. memcached keeps its entries."""
        parser = ConfigParser()
        parser.read_dict(sections)
        with (self.cloud.settings / "test.conf").open("w") as file:
            parser.write(file)
        self.cloud.restart()

    def attach(self, source):
        (self.cloud.etc / "ldap-ca.pem").write_text(source.secrets.get("ca", {}).get("ca.crt", ""))
        super().attach(source)

    def others(self):
        spec = {
            "authURL": self.cloud.url,
            "adminCredential": {"passwordSecretRef": {"name": "unused"}},
            "domainConfig": "API",
            "ldapCAFile": "/etc/keystone/ldap-ca.pem",
        }
        keystone = _resource("keystone.openstack.c5c3.io/v1alpha1", "ExternalKeystone", "cloud", spec=spec)
        return [keystone]

    def run_apply(self, name, timeout=None):
        return self.run(f"apply -f {name} {self.options}")

    def delete(self, name):
        return self.run(f"delete -f {name} {self.options}")


class State25(State30):
    release = 25


class StateWithApache30(State30):
    """Like a pipeline, it installs the files of `--out` after each apply, and then applies again."""

    options = f"{State30.options} --out files --allow-private-networks 127.0.0.0/24"

    def __init__(self, folder, cloud):
        super().__init__(folder, cloud)
        self.authority = cloud.authority
        self.base = cloud.origin + cloud.prefix
        self.installed = {}

        methods = "password,token,application_credential,openid,mapped"
        (cloud.settings / "methods.conf").write_text(f"[auth]\nmethods = {methods}\n")
        (cloud.settings / "dashboard.conf").write_text(f"[federation]\ntrusted_dashboard = {DASHBOARD}\n")
        (cloud.settings / "moorage.conf").symlink_to(DIRECTORY / "keystone.conf")
        (cloud.includes / "moorage.conf").write_text(f"Include {DIRECTORY}/apache.conf\n")

    @classmethod
    def serve_cloud(cls, folder):
        return existing_cloud(folder, release=cls.release, authority=Authority())

    def sp_metadata(self):
        return (self.folder / "files/federation/saml-sp-metadata.xml").read_text()

    def adapted(self, manifest):
        for header, variable in NATIVE.items():
            manifest = manifest.replace(header, variable)
        return manifest

    def run_apply(self, name, timeout=None):
        done = super().run_apply(name)

        written = self.folder / "files/federation"
        files = {file: file.read_bytes() for file in written.rglob("*") if file.is_file()}
        if files == self.installed:
            return done

        shutil.rmtree(self.cloud.etc / DIRECTORY.name, ignore_errors=True)
        shutil.copytree(written, self.cloud.etc / DIRECTORY.name)
        self.cloud.restart()
        self.installed = files
        return super().run_apply(name)


class StateWithApache25(StateWithApache30):
    release = 25
