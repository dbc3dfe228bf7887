"""Pocket-ID resources that 0.8.0 stored are upgraded, with and without the lines that `lint` lists.

Logins and token requests at the fake are the judge.
"""

import asyncio
import json
import subprocess
import sys

import aiohttp
import pytest
import yaml
from tests.e2e.one_machine.machine import Machine
from tests.e2e.partitions.replicas import source_of
from tests.fakes.pocketid import probes
from tests.pocketid.base_harness import decoded_data
from tests.real.process import poll

from .deployment import API_KEY, RESYNC, pocketid

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.acceptance,
    pytest.mark.timeout(500),
    pytest.mark.pocketid("2.14.0"),
]  # the previous release refuses 3.x

AUDIENCE = "https://orders.example.org"
CALLBACK = "https://app.example.org/cb"
READER = {"apiAccess": [{"apiRef": {"namespace": "shop", "name": "orders"}, "clientPermissions": ["read"]}]}
LINES = {
    ("main", "spec.allowedNamespaces"): ["*"],
    ("orders", "spec.allowedNamespaces"): ["*"],
    **{(name, "spec.deletionPolicy"): "Orphan" for name in ("ada", "bob", "founder")},
}


def resource(kind, namespace, name, **spec):
    metadata = {"namespace": namespace, "name": name}
    return {"apiVersion": "pocketid.internal/v1alpha1", "kind": f"PocketID{kind}", "metadata": metadata, "spec": spec}


class Site:
    def __init__(self, machine, url):
        self.machine = machine
        self.url = url
        self.resources = [
            resource(
                "Instance", "id", "main", external={"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}
            ),
            *(resource("User", "id", name) for name in ("ada", "bob", "founder")),
            resource("UserGroup", "blog", "staff", users={"usernames": ["ada"]}, allowedOIDCClients=[{"name": "wiki"}]),
            resource("API", "shop", "orders", resource=AUDIENCE, permissions=[{"key": "read", "name": "Read"}]),
            resource("OIDCClient", "blog", "wiki", callbackUrls=[CALLBACK]),
            resource("OIDCClient", "blog", "open", callbackUrls=[CALLBACK], **READER),
        ]

    def apply(self, *options):
        """Run a new process, which is 0.8.0 while PYTHONPATH names it."""
        namespaces = [
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
            for name in ("id", "shop", "blog", "new")
        ]
        metadata = {"namespace": "id", "name": "key"}
        key = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"token": API_KEY}}
        (self.machine.folder / "site.yaml").write_text(yaml.safe_dump_all([*namespaces, key, *self.resources]))

        command = [sys.executable, "-m", "moorage.cli", "apply", "-f", "site.yaml", *options]
        subprocess.run([*command, "--kubeconfig", self.machine.kubeconfig], cwd=self.machine.folder, check=True)

    def get(self, kind, namespace, name):
        return json.loads(self.machine.run("get", kind, name, "-n", namespace, "-o", "json", "--show-secrets"))

    def reason(self, kind, namespace, name):
        conditions = self.get(f"PocketID{kind}", namespace, name).get("status", {}).get("conditions", ())
        return next((item["reason"] for item in conditions), "")

    def admin(self, method, path, body=None):
        async def send():
            async with (
                aiohttp.ClientSession(headers={"X-API-Key": API_KEY}, raise_for_status=True) as http,
                http.request(method, f"{self.url}/api/{path}", json=body) as response,
            ):
                return await response.json()

        return asyncio.run(send())

    def users(self):
        return {user["username"]: user for user in self.admin("GET", "users")["data"]}

    def access(self):
        secrets = {
            name: decoded_data(self.get("secret", "blog", f"{name}-oidc-credentials")) for name in ("wiki", "open")
        }
        clients = {name: (data["client_id"], data["client_secret"]) for name, data in secrets.items()}
        return asyncio.run(self._accepted(clients, self.users()))

    async def _accepted(self, clients, users):
        async with aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http:
            token = await probes.machine_token(http, self.url, *clients["open"], resource=AUDIENCE, scope="read")
            accepted = {"orders"} if token.granted else set()

            for name in ("ada", "bob", "founder"):
                try:
                    browser = await probes.log_in(http, self.url, API_KEY, users[name]["id"])
                except KeyError:  # a refusal sets no cookie
                    continue
                for client, credentials in clients.items():
                    if (await probes.code_flow(browser, *credentials, CALLBACK)).granted:
                        accepted.add(f"{name} at {client}")

        return accepted


@pytest.fixture
def site(tmp_path, monkeypatch):
    """A machine on which 0.8.0 has created the resources, and adopted `founder` by name."""
    for name, value in RESYNC.items():
        monkeypatch.setenv(name, value)

    machine = Machine(tmp_path, None)
    with pocketid(tmp_path / "pocketid") as url:
        created = Site(machine, url)
        created.admin("POST", "users", {"username": "founder", "email": "founder@example.org"})
        try:
            with monkeypatch.context() as previous:
                previous.setenv("PYTHONPATH", str(source_of("0.8.0", tmp_path / "release")))
                machine.start()
                created.apply("--wait")

            assert created.get("PocketIDUser", "id", "bob")["spec"]["disabled"] is False
            yield created
        finally:
            machine.stop()


@pytest.mark.parametrize("writes_lines", [True, False], ids=["with the lines", "without them"])
def test_everybody_keeps_their_access(site, writes_lines):
    before = site.access()
    assert before == {"orders", "ada at wiki", "ada at open", "bob at open", "founder at open"}

    findings = json.loads(site.machine.run("lint", "--upgrade", "site.yaml", "-o", "json"))["findings"]
    listed = {(item["name"], item["path"]) for item in findings if item["rule"] == "Upgrade"}
    assert listed == {*LINES, ("staff", "metadata.annotations"), ("orders", "metadata.annotations")}

    site.machine.stop()
    site.machine.start()
    site.machine.run("reconcile", "PocketIDOIDCClient", "open", "-n", "blog")
    assert site.access() == before

    if writes_lines:
        for item in site.resources:
            for (name, path), value in LINES.items():
                if item["metadata"]["name"] == name:
                    item["spec"][path.removeprefix("spec.")] = value
    site.apply("--wait")
    assert site.access() == before

    site.resources.append(resource("OIDCClient", "new", "new", **READER))
    site.apply()
    expected = "Reconciled" if writes_lines else "NotPermitted"
    poll(lambda: site.reason("OIDCClient", "new", "new") == expected, what="the new namespace is judged")

    bob = site.users()["bob"]
    site.admin("PUT", f"users/{bob['id']}", {**bob, "disabled": True})
    poll(lambda: site.reason("User", "id", "bob") == "RestrictionKept", what="the disabled user is reported")

    for name in ("ada", "founder"):
        site.machine.run("delete", "PocketIDUser", name, "-n", "id")
    gone = {"bob at open"} if writes_lines else {"bob at open", "ada at open", "ada at wiki"}
    assert site.access() == before - gone
