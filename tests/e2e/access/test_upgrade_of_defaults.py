"""A machine that 0.8.0 set up with its harmful defaults is upgraded, with and without the lines that `lint` lists.

Everybody who should log in keeps their ID and their roles, also after the way back. Real logins are the judge.
"""

import asyncio
import json
import re
import subprocess
import time
from contextlib import ExitStack, suppress

import pytest
import requests
import yaml
from tests.compatibility.checkouts import check_out
from tests.e2e.databases.support import DB_SECRET, credentials
from tests.e2e.federation.federated_keystone import protected
from tests.e2e.sign_on.cloud import PROJECT, sign_on_cloud
from tests.real.certificates import Authority
from tests.real.database import NAME
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp
from tests.real.mariadb import mariadb
from tests.real.process import poll
from tests.real.providers.oidc_provider import SECRET, oidc_provider
from tests.real.providers.simplesamlphp import simplesamlphp

from moorage.apiserver.patch import merge_patch
from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]

CA = {"caBundleSecretRef": {"name": "ca"}}
MEMBER = {"role": "member", "project": {"name": PROJECT, "domainName": "Default"}}
UID = "urn:oid:0.9.2342.19200300.100.1.1"

DIRECTORIES = ("staff", "legacy")
KNOWN_LINES = {
    ("keystone", "spec.database.tls.mode"): {"database": {"tls": {"mode": "require"}}},
    ("staff", "spec.ldap.users.idAttribute"): {"ldap": {"users": {"idAttribute": "cn"}}},
    ("staff", "spec.extraOptions[use_tls]"): {"extraOptions": {"use_tls": "false"}},
    ("legacy", "spec.ldap.users.idAttribute"): {"ldap": {"users": {"idAttribute": "cn"}}},
    ("legacy", "spec.extraOptions[use_tls]"): {"extraOptions": {"use_tls": "false"}},
    **{(name, "spec.extraOptions[user_enabled_invert]"): {"extraOptions": EVERYONE_ENABLED} for name in DIRECTORIES},
    ("acme", "spec.mappingSchemaVersion"): {"mappingSchemaVersion": "1.0"},
}
"""0.8.0 accepts these, so they are applied before the upgrade."""
NEW_LINES = {
    ("acme", "spec.oidc.oauth2JWT.maxTokenAgeSeconds"): {"oidc": {"oauth2JWT": {"maxTokenAgeSeconds": 0}}},
    ("corp", "spec.saml.emptyUserID"): {"saml": {"emptyUserID": "Allow"}},
}


def secret(name, **values):
    metadata = {"name": name, "namespace": "openstack"}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": values}


def backend(name, type_, **spec):
    return {
        "apiVersion": "keystone.openstack.c5c3.io/v1alpha1",
        "kind": "KeystoneIdentityBackend",
        "metadata": {"name": name, "namespace": "openstack"},
        "spec": {"keystoneRef": {"name": "keystone"}, "domain": {"name": name}, "type": type_, **spec},
    }


class Site:
    """The CA in the Secret `ca` has signed neither the database's certificate nor that of the directory `legacy`."""

    def __init__(self, folder, stack):
        self.database = stack.enter_context(mariadb(folder / "database", Authority()))
        self.directories = {name: stack.enter_context(corp(folder / name, ca_name=name)) for name in DIRECTORIES}
        self.cloud = cloud = stack.enter_context(sign_on_cloud(folder, prepare=self._use_database))
        self.oidc = stack.enter_context(oidc_provider(folder / "oidc", cloud.authority, cloud.redirect_uri))
        self.saml = stack.enter_context(simplesamlphp(folder / "saml", cloud.authority))

        self._attach_directories()
        self._attach_oidc()
        self._attach_saml()
        cloud.apply()
        self.saml.register(cloud.moorage("keystone saml-metadata -n openstack"))

    def write(self, name, *documents):
        (self.cloud.folder / "cloud" / f"{name}.yaml").write_text(yaml.safe_dump_all(documents))

    def _use_database(self, cloud):
        self.cloud = cloud
        trusted = cloud.authority.pem + self.directories["staff"].authority.pem
        self.write("secrets", credentials(self.database.password), secret("ca", **{"ca.crt": trusted.decode()}))

        with cloud.editing("keystone.yaml") as spec:
            address = {"host": "127.0.0.1", "port": self.database.port, "database": NAME}
            spec["database"] = address | {"secretRef": {"name": DB_SECRET}, "tls": CA}

    def _attach_directories(self):
        self.write("bind", secret("bind", username=CORP_READER, password=CORP_PASSWORD))
        for name, directory in self.directories.items():
            users = {"treeDN": f"ou=people,{CORP}", "nameAttribute": "uid"}
            ldap = {"url": directory.url, "bindCredentialsSecretRef": {"name": "bind"}, "suffix": CORP, "users": users}
            self.write(name, backend(name, "LDAP", ldap=ldap | {"tls": CA}))

    def _attach_oidc(self):
        self.oidc.people.put("id-of-ann", {"preferred_username": "ann"})
        oidc = {
            "issuer": self.oidc.issuer,
            "clientID": "keystone",
            "clientSecretRef": {"name": "client"},
            "scopes": ["openid", "profile"],
            "oauth2JWT": {"enabled": True},
            **CA,
        }
        rule = {
            "remote": [{"type": "HTTP_OIDC_SUB"}, {"type": "HTTP_OIDC_PREFERRED_USERNAME"}],
            "local": [
                {"user": {"id": "{0}", "name": "{1}"}, "projects": [{"name": "own", "roles": [{"name": "reader"}]}]}
            ],
        }
        self.write("acme", secret("client", clientSecret=SECRET), backend("acme", "OIDC", oidc=oidc, mappings=[rule]))

    def _attach_saml(self):
        self.saml.people.put("with-id", {"cn": ["id-of-bob"], "uid": ["bob"]})
        self.saml.people.put("without-id", {"uid": ["carol"]})

        metadata = requests.get(self.saml.metadata_url, verify=self.cloud.folder / "ca.crt", timeout=60).text
        saml = {
            "idpEntityID": self.saml.entity_id,
            "idpMetadata": {"secretRef": {"name": "metadata"}},
            "attributeAliases": {"subject": "urn:oid:2.5.4.3", "username": UID},
        }
        rule = {
            "remote": [{"type": "HTTP_MELLON_SUBJECT"}, {"type": "HTTP_MELLON_USERNAME"}],
            "local": [{"user": {"id": "{0}", "name": "{1}"}}, {"group": {"name": "all", "domain": {"name": "corp"}}}],
        }
        declared = backend(
            "corp", "SAML", saml=saml, mappings=[rule], groups=[{"name": "all", "roleAssignments": [MEMBER]}]
        )
        self.write("corp", secret("metadata", **{"idp-metadata.xml": metadata}), declared)

    def _with_old_token(self):
        """A script that reuses its bearer token for hours."""
        now = int(time.time())
        claims = {"iss": self.oidc.issuer, "aud": "keystone", "sub": "id-of-ann", "preferred_username": "ann"}
        bearer = self.oidc.sign(claims | {"iat": now - 6 * 3600, "exp": now + 3600})

        url = self.cloud.base + protected("acme")
        headers = {"Authorization": f"Bearer {bearer}"}
        response = requests.post(url, headers=headers, verify=self.cloud.folder / "ca.crt", timeout=60)
        return response.headers.get("X-Subject-Token")

    def _tokens(self):
        for name in self.directories:
            user = {"name": "u0", "password": "u0-password", "domain": {"name": name}}
            yield name, self.cloud.authenticate("password", {"user": user}).headers.get("X-Subject-Token")

        for provider, name, login in (
            (self.oidc, "acme", "id-of-ann"),
            (self.saml, "corp", "with-id"),
            (self.saml, "corp", "without-id"),
        ):
            yield login, asyncio.run(provider.sign_in(self.cloud.new_browser(), self.cloud.websso(name), login)).token
        yield "script", self._with_old_token()

    def access(self):
        """Log everybody in, and return their user IDs and their roles on the project."""
        found = {}
        for person, token in self._tokens():
            assert token, person
            user = self.cloud.authenticate("token", {"id": token}).json()["token"]["user"]
            found[person] = user["id"], self.cloud.roles(token)
        return found

    def grant_by_hand(self, user_id):
        admin = self.cloud.admin_token()
        [project] = self.cloud.request("GET", f"/projects?name={PROJECT}", admin).json()["projects"]
        [role] = self.cloud.request("GET", "/roles?name=member", admin).json()["roles"]
        path = f"/projects/{project['id']}/users/{user_id}/roles/{role['id']}"
        self.cloud.request("PUT", path, admin).raise_for_status()

    def write_lines(self, lines):
        for (name, _), patch in lines.items():
            with self.cloud.editing(f"{name}.yaml") as spec:
                spec |= merge_patch(spec, patch)

    def held_lines(self):
        """Return the listed lines that the status of their resource tells its owner to write."""
        messages = {
            item["metadata"]["name"]: item["status"].get("heldChange", {}).get("message", "")
            for kind in ("keystones", "idbackend")
            for item in json.loads(self.cloud.moorage(f"get {kind} -n openstack -o json"))["items"]
        }
        fields = {(name, path): re.findall(r"\w+", path)[-1] for name, path in KNOWN_LINES | NEW_LINES}
        return {key for key, field in fields.items() if f"{field}: " in messages[key[0]]}

    def has_one_rollout(self):
        pods = json.loads(self.cloud.moorage("get pods -n openstack -o json"))["items"]
        return sum(pod["metadata"]["ownerReferences"][0]["kind"] == "ReplicaSet" for pod in pods) == 1


@pytest.fixture
def release(tmp_path_factory):
    return str(check_out("0.8.0", tmp_path_factory.mktemp("release")) / "src")


@pytest.mark.parametrize("writes_lines", [True, False], ids=["with the lines", "without them"])
def test_everybody_keeps_their_access(tmp_path, monkeypatch, release, writes_lines):
    with ExitStack() as stack:
        monkeypatch.setenv("PYTHONPATH", release)
        site = Site(tmp_path, stack)
        cloud = site.cloud
        site.grant_by_hand(site.access()["id-of-ann"][0])
        before = site.access()
        assert "member" in before["script"][1]

        with monkeypatch.context() as new_command:
            new_command.delenv("PYTHONPATH")
            findings = json.loads(cloud.moorage("lint --upgrade cloud -o json", status=1))["findings"]
        to_write = [item for item in findings if item["rule"] == "Upgrade" or item["severity"] == "error"]
        assert {(item["name"], item["path"]) for item in to_write} == KNOWN_LINES.keys() | NEW_LINES.keys()

        if writes_lines:
            site.write_lines(KNOWN_LINES)
            cloud.apply()

        earlier_token = cloud.admin_token()
        cloud.moorage("down --data data")
        cloud.moorage("backup --data data before-upgrade.tar.gz")
        monkeypatch.delenv("PYTHONPATH")
        cloud.moorage("up -d --data data")
        assert site.access() == before

        if writes_lines:
            site.write_lines(NEW_LINES)
            assert '"rule":"Upgrade"' not in cloud.moorage("lint --upgrade cloud -o json").replace(" ", "")
            cloud.apply()
            assert site.held_lines() == set()
        else:
            expected = {key for key in KNOWN_LINES | NEW_LINES if key[0] not in DIRECTORIES}
            expected.add(("legacy", "spec.extraOptions[use_tls]"))
            with suppress(TimeoutError):
                poll(lambda: site.held_lines() == expected, what="the holds are reported", limit=120, interval=3)
            assert site.held_lines() == expected, cloud.moorage("status", status=None)
            cloud.moorage("wait KeystoneIdentityBackend staff -n openstack --timeout 5m")
            cloud.moorage("apply -f cloud")  # the stored manifests still pass

        poll(site.has_one_rollout, what="the rollout has ended", limit=300, interval=1)
        assert site.access() == before

        cloud.moorage("down --data data")
        cloud.moorage("up -d --data data")
        assert site.access() == before
        assert cloud.roles(earlier_token, "admin")

        cloud.moorage("down --data data")
        monkeypatch.setenv("PYTHONPATH", release)
        (tmp_path / "data").rename(tmp_path / "data.upgraded")
        restored = cloud.moorage("restore --data data before-upgrade.tar.gz", stderr=subprocess.STDOUT)
        printed_options = re.findall(r"--[a-z-]+=\S+", restored)
        cloud.moorage(f"up -d --data data {' '.join(printed_options)}")
        assert site.access() == before
        assert cloud.roles(earlier_token, "admin")
