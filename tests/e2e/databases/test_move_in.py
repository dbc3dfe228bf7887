"""Follow docs/guides/keystone-existing-database.md from a hand-run Keystone to one that Moorage deploys."""

import base64
import hashlib
import hmac
import json
from datetime import UTC, datetime

import aiohttp
import pytest
import yaml
from tests.cli.runner import run_moorage
from tests.docs.commands import blocks
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, condition, holds
from tests.e2e.databases.support import credentials
from tests.real.existing_cloud import existing_cloud
from tests.real.mariadb import mariadb

from moorage.kube import resources

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]

GUIDE = "docs/guides/keystone-existing-database.md"
DOMAIN = "planetexpress"
DOMAIN_FILE = f"""\
[identity]
driver = ldap
[ldap]
url = {{url}}
user = {example.READER}
password = {example.BIND_PASSWORD}
suffix = dc=planetexpress,dc=com
query_scope = sub
user_tree_dn = dc=planetexpress,dc=com
user_id_attribute = uid
user_name_attribute = uid
group_tree_dn = dc=planetexpress,dc=com
group_name_attribute = cn
"""
ACCESS, SECRET = "leela-access", "leela-secret"
METHODS = "password,token,application_credential,ec2credential"
"""Not Keystone's default order, as with kolla-ansible."""


@pytest.fixture
def old(tmp_path, moorage_up):
    with existing_cloud(tmp_path / "old") as cloud:
        cloud.admin("POST", "/domains", {"domain": {"name": DOMAIN}})
        (cloud.domains / f"keystone.{DOMAIN}.conf").write_text(DOMAIN_FILE.format(url=moorage_up.directory.url))
        (cloud.settings / "auth.conf").write_text(f"[auth]\nmethods = {METHODS}\n")
        cloud.restart()
        yield cloud


def give_leela_a_project(cloud):
    """Return the directory user's ID and her project's scope. She gets a role and an EC2 credential there."""
    user = cloud.login("leela", "leela", DOMAIN).body["token"]["user"]["id"]
    project = cloud.admin("POST", "/projects", {"project": {"name": "delivery"}})["project"]["id"]
    [role] = cloud.admin("GET", "/roles?name=member")["roles"]
    cloud.admin("PUT", f"/projects/{project}/users/{user}/roles/{role['id']}")
    blob = json.dumps({"access": ACCESS, "secret": SECRET})
    credential = {"type": "ec2", "blob": blob, "user_id": user, "project_id": project}
    cloud.admin("POST", "/credentials", {"credential": credential})
    return user, {"project": {"id": project}}


def copy_database(source, target):
    target.sql(source.dump())


def secret(name, data):
    encoded = {key: base64.b64encode(value).decode() for key, value in data.items()}
    return {"kind": "Secret", "metadata": {"name": name, "namespace": "openstack"}, "data": encoded}


def key_secrets(cloud):
    for repository in ("credential-keys", "fernet-keys"):
        yield secret(
            f"keystone-{repository}", {key.name: key.read_bytes() for key in (cloud.etc / repository).iterdir()}
        )


def keystone_of_the_guide(database, url):
    """The guide's manifest, with this test's addresses."""
    [manifest] = map(yaml.safe_load, blocks(GUIDE, "3. Describe the cloud as it is", "yaml"))
    spec = manifest["spec"]
    spec["database"] |= {"host": "127.0.0.1", "port": database.port}
    spec["bootstrap"] |= {field: url for field in spec["bootstrap"] if field.endswith("Endpoint")}
    spec["extraConfig"]["auth"]["methods"] = METHODS
    spec["extraConfig"] |= example.QUICK["extraConfig"]
    manifest["spec"] = example.QUICK | spec | {"deployment": {"replicas": 1}}
    return manifest


async def request(api, method, path, headers, body=None):
    async with (
        aiohttp.ClientSession(headers=headers) as session,
        session.request(method, f"{await api.url()}{path}", json=body) as response,
    ):
        assert response.ok, await response.text()
        return (await response.json())["token"]


def signed_ec2_request():
    """AWS signature version 0, which signs only the action and the time."""
    parameters = {"SignatureVersion": "0", "Action": "List", "Timestamp": datetime.now(UTC).isoformat()}
    signed = parameters["Action"] + parameters["Timestamp"]
    signature = base64.b64encode(hmac.digest(SECRET.encode(), signed.encode(), hashlib.sha1)).decode()
    parts = {"host": "s3.example.org", "verb": "GET", "path": "/", "params": parameters}
    return {"credentials": {"access": ACCESS, "signature": signature, **parts}}


async def test_tokens_credentials_and_user_ids_survive(tmp_path, moorage_up, api, old):
    user, scope = give_leela_a_project(old)
    old_token = old.login("leela", "leela", DOMAIN, scope).token
    old.stop()

    with mariadb(tmp_path / "new") as database:
        copy_database(old.database, database)
        namespace = {"kind": "Namespace", "metadata": {"name": "openstack"}}
        admin = secret("keystone-admin", {"password": old.password.encode()})
        manifest = keystone_of_the_guide(database, old.url)
        await api.apply([namespace, credentials(database.password), admin, *key_secrets(old), manifest])
        held = holds("DatabaseReady", "False", "ExistingDatabase")
        keystone = await api.until(KEYSTONE, "keystone", lambda obj: holds("Ready")(obj) or held(obj))
        assert not held(keystone), condition(keystone, "DatabaseReady")
        assert (await api.login("leela", "leela")).status == 401

        file = old.domains / f"keystone.{DOMAIN}.conf"
        imported = run_moorage(
            ["keystone", "import", file, "--keystone", "keystone", "-n", "openstack", "--out", "corp"], tmp_path
        )
        assert imported.returncode == 0, imported.stderr
        applied = run_moorage(["apply", "-f", "corp", "--kubeconfig", moorage_up.kubeconfig], tmp_path)
        assert applied.returncode == 0, applied.stderr
        backend = await api.until(BACKEND, DOMAIN, holds("Ready"), 60)
        assert backend["spec"]["domain"]["mode"] == "Adopt"
        await api.until(KEYSTONE, "keystone", holds("Ready"))

        login = await api.login("leela", "leela", scope=scope)
        assert (login.body["user"]["id"], login.roles) == (user, ["member", "reader"])
        [identity] = login.body["catalog"]
        assert {endpoint["url"] for endpoint in identity["endpoints"]} == {old.url}

        token = await request(api, "GET", "/auth/tokens", {"X-Auth-Token": old_token, "X-Subject-Token": old_token})
        assert (token["user"]["id"], token["methods"]) == (user, ["password"])

        administrator = await api.login("admin", old.password, domain="Default", scope={"system": {"all": True}})
        token = await request(api, "POST", "/ec2tokens", {"X-Auth-Token": administrator.token}, signed_ec2_request())
        assert (token["user"]["id"], token["project"]["id"]) == (user, scope["project"]["id"])

        keys = await api.client.get(resources.SECRETS, api.key("keystone-fernet-keys"))
        assert keys["data"] == list(key_secrets(old))[1]["data"]
