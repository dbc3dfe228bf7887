"""The drill's rows for an LDAP backend, on Keystone and OpenLDAP with TLS. A directory user's login is the judge."""

import asyncio
import secrets
from contextlib import contextmanager
from functools import partial

from tests.e2e import example
from tests.e2e.cloud import BACKEND, cloud
from tests.real.certificates import Authority
from tests.real.ports import free_port
from tests.real.process import poll

from moorage.apiserver.patch import merge_patch
from moorage.core.conditions import is_ready
from moorage.core.meta import controller_of, key_of
from moorage.kube.resources import PODS

from .drill import Row, Site

KIND = "KeystoneIdentityBackend"


class DirectorySite(Site):
    def __init__(self, machine):
        self.machine = machine
        self.directory = machine.directory
        self.password = example.BIND_PASSWORD

    def deploy(self):
        ldap = {"url": self.directory.tls_url, "tls": {"caBundleSecretRef": {"name": "ca"}}}
        patches = {"Keystone": {"spec": example.QUICK}, KIND: {"spec": {"ldap": ldap}}}
        manifests = [merge_patch(item, patches.get(item["kind"], {})) for item in example.manifests(self.directory)]

        ca = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "ca", "namespace": self.namespace}}
        ca["stringData"] = {"ca.crt": self.directory.authority.pem.decode()}
        self._call(lambda api: api.apply([*manifests, ca]))

    def users_succeed(self):
        return self.logs_in("fry")

    def logs_in(self, user):
        """Each user's password is their name."""
        return self._call(lambda api: api.login(user, user)).status == 201

    def has_role(self):
        return (
            self._call(lambda api: api.login("fry", "fry", scope={"domain": {"name": "planetexpress"}})).status == 201
        )

    def restart_pods(self):
        with self.replacing_pods() as old:
            self._call(lambda api: api.client.delete(PODS, key_of(old)))

    @contextmanager
    def replacing_pods(self):
        [old] = self._pods()
        yield old

        def is_replaced():
            pods = self._pods()
            return bool(pods) and all(key_of(pod) != key_of(old) and is_ready(pod) for pod in pods)

        poll(is_replaced, what="a new Keystone pod is ready", limit=180, interval=0.5)

    def declare_url(self, url):
        self._call(lambda api: api.client.patch(BACKEND, api.key(example.BACKEND), {"spec": {"ldap": {"url": url}}}))

    def declare_members(self, *groups):
        spec = {"groups": [{"name": name, "roleAssignments": [{"role": "member", "domain": True}]} for name in groups]}
        self._call(lambda api: api.client.patch(BACKEND, api.key(example.BACKEND), {"spec": spec}))

    def declare_options(self, options):
        spec = {"extraOptions": options}
        self._call(lambda api: api.client.patch(BACKEND, api.key(example.BACKEND), {"spec": spec}))

    def declare_password(self, password):
        self._call(lambda api: api.set_secret("planetexpress-bind", password=password))

    def declare_ca(self, authority):
        self._call(lambda api: api.set_secret("ca", **{"ca.crt": authority.pem.decode()}))

    def serve_on(self, port):
        self.directory.tls_port = port
        self._restart_directory()

    def serve_with(self, authority):
        self.directory.authority = authority
        authority.issue(self.directory.folder, "slapd")
        self._restart_directory()

    def require_password(self, password):
        self.password = password
        self.directory.set_password(example.READER, password)
        self._restart_directory()

    def _restart_directory(self):
        """This also closes Keystone's pooled connections, which would hide the change for minutes."""
        self.directory.stop()
        self.directory.start()

    def _pods(self):
        pods = self._call(lambda api: api.client.list(PODS, self.namespace)).items
        return [pod for pod in pods if controller_of(pod).kind == "ReplicaSet"]

    def _call(self, action):
        async def run():
            async with cloud(self.machine.kubeconfig) as api:
                return await action(api)

        return asyncio.run(run())


@contextmanager
def _temporarily(change, wrong, right):
    change(wrong)
    try:
        yield
    finally:
        change(right)


@contextmanager
def _password_changed_in_directory(site):
    with _temporarily(site.require_password, "changed-by-somebody", site.password):
        yield

    # By itself, the probe waits five minutes after a refused bind, so that it locks no account.
    site.machine.run("reconcile", KIND, example.BACKEND, "-n", site.namespace)


def _new_port(site):
    port = free_port()
    return partial(site.serve_on, port), partial(site.declare_url, f"ldaps://127.0.0.1:{port}")


def _new_password(site):
    password = f"{secrets.token_hex(8)}/$ #'"
    return partial(site.require_password, password), partial(site.declare_password, password)


def _new_authority(site):
    authority = Authority(secrets.token_hex(8))
    return partial(site.serve_with, authority), partial(site.declare_ca, authority)


ROWS = (
    Row(
        KIND,
        example.BACKEND,
        "spec.ldap.url",
        typo=lambda site: _temporarily(site.declare_url, f"ldaps://127.0.0.1:{free_port()}", site.directory.tls_url),
        outage=lambda site: _temporarily(site.serve_on, free_port(), site.directory.tls_port),
        rotation=_new_port,
        in_ci=("typo",),
    ),
    Row(
        KIND,
        example.BACKEND,
        "spec.ldap.bindCredentialsSecretRef",
        typo=lambda site: _temporarily(site.declare_password, "mistyped", site.password),
        outage=_password_changed_in_directory,
        rotation=_new_password,
    ),
    Row(
        KIND,
        example.BACKEND,
        "spec.ldap.tls.caBundleSecretRef",
        typo=lambda site: _temporarily(site.declare_ca, Authority("another"), site.directory.authority),
        outage=lambda site: _temporarily(site.serve_with, Authority("another"), site.directory.authority),
        rotation=_new_authority,
    ),
)
EXEMPT = {}
