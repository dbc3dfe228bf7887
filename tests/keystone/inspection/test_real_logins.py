"""The backend that `moorage init ldap --url` writes works on a real Keystone, with Samba and with 389."""

import asyncio
import uuid
from types import SimpleNamespace

import pytest
import requests
import yaml
from tests.cli.runner import run_moorage
from tests.delegation.releases.hosts import RELEASES
from tests.keystone.audit.running import SYSTEM, login
from tests.keystone.external.harness import BACKENDS, PROBE_AT, harness
from tests.keystone.review import harness as review
from tests.real import keystone
from tests.real.corporate import BIND_USER, GROUP, INNER_GROUP, PASSWORD
from tests.real.delegation.cloud import Cloud
from tests.real.dirsrv import dirsrv
from tests.real.samba import Samba, samba

from moorage.keystone.backend_settings.compare.ldap_lost_lines import section_of
from moorage.keystone.inspection.reader import Reader
from moorage.keystone.types.backend import Spec

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(600)]

CONF = "[identity]\ndomain_configurations_from_database = {}\ncaching = false\n"
CA_FILE = "/etc/keystone/ldap-ca.pem"
PROJECT = {"project": {"name": "demo", "domain": {"name": "Default"}}}


@pytest.fixture(scope="module", params=[samba, dirsrv])
def directory(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("directory")) as running:
        running.add_member(INNER_GROUP, running.group_dn(GROUP))  # a cycle
        if isinstance(running, Samba):
            with running.connection() as connection:
                computer = {"sAMAccountName": "laptop$", "userAccountControl": "4128"}
                connection.add(f"CN=laptop,{running.users_dn}", "computer", computer)
        yield running


@pytest.fixture(params=["Files", "API"])
def domain_config(request):
    return request.param


@pytest.fixture(params=[30, 25], ids="keystone{}".format)
def cloud(request, directory, domain_config, tmp_path):
    packages = RELEASES[0].keystone_packages() if request.param == 25 else None
    conf = CONF.format(domain_config == "API")
    with keystone.keystone(tmp_path / "keystone", conf=conf, packages=packages) as server:
        (server.folder / "etc/ldap-ca.pem").write_bytes(directory.authority.pem)
        running = Cloud(server)
        running.create("project", name="demo", domain_id="default")
        yield running


def init(folder, directory, *words, password=PASSWORD):
    (folder / "password").write_text(f"{password}\n")
    user = BIND_USER if isinstance(directory, Samba) else directory.bind_dn
    return run_moorage(["init", "ldap", "--bind-user", user, "--password-file", "password", *words], folder)


@pytest.fixture
async def attached(directory, cloud, domain_config, tmp_path, monkeypatch):
    """Write a backend beside its ExternalKeystone, and apply it with no edit."""
    monkeypatch.setattr("moorage.runtime.probes.WAIT_SECONDS", 30)
    domain = f"corp-{uuid.uuid4().hex[:8]}"
    out = tmp_path / "out"
    out.mkdir()

    async with harness(tmp_path, cloud.url) as env:
        await env.secret("admin", password=keystone.PASSWORD)
        await env.add_keystone(domainConfig=domain_config, ldapCAFile=CA_FILE)
        parent = run_moorage(["init", "externalkeystone"], tmp_path).stdout
        *_, declared = yaml.safe_load_all(parent.replace("domainConfig: Files", f"domainConfig: {domain_config}"))
        (out / "cloud.yaml").write_text(yaml.safe_dump(declared))

        words = ["--url", directory.tls_url, "--ca-file", directory.ca_file, "--name", domain, "--out", out]
        done = init(tmp_path, directory, *words, "--group", GROUP, "--project", "demo", "--project-domain", "Default")
        assert done.returncode == 0, done.stderr
        linted = run_moorage(["lint", "--strict", out], tmp_path)
        assert linted.returncode == 0, linted.stdout + linted.stderr

        *secrets, backend = yaml.safe_load_all((out / f"ldap-{domain}.yaml").read_text())
        for secret in secrets:
            await env.secret(secret["metadata"]["name"], **secret["stringData"])
        await env.client.create(BACKENDS, backend)
        await env.converge()

        if domain_config == "Files":
            for name, content in (await env.files()).items():
                (cloud.server.domains / name).write_bytes(content)
            await asyncio.to_thread(cloud.server.reload)
            await env.edit(domain, annotations={PROBE_AT: "installed"})
            await env.converge()

        status = (await env.get(domain))["status"]
        assert [item for item in status["conditions"] if item["status"] != "True"] == []
        yield SimpleNamespace(domain=domain, domain_id=status["domainID"], spec=backend["spec"], report=done.stdout)


def log_in(cloud, attached, name):
    user = {"name": name, "password": PASSWORD, "domain": {"name": attached.domain}}
    return authenticate(cloud, "password", {"user": user}, scope=PROJECT)


def authenticate(cloud, method, credentials, **scope):
    body = {"auth": {"identity": {"methods": [method], method: credentials}, **scope}}
    return requests.post(f"{cloud.url}/auth/tokens", json=body, timeout=60)


def listed(cloud, attached, kind):
    return {item["name"]: item for item in cloud.call("GET", f"/{kind}?domain_id={attached.domain_id}")[kind]}


async def test_written_backend_works(directory, cloud, attached):
    for name in ("plain", "nested", "branch", "comma", "prüfer"):
        response = log_in(cloud, attached, name)
        assert response.status_code == 201, (name, response.text)
        assert "member" in [role["name"] for role in response.json()["token"]["roles"]]
    assert log_in(cloud, attached, "ungrouped").status_code == 401

    users = listed(cloud, attached, "users")
    assert (users["plain"]["enabled"], users["disabled"]["enabled"]) == (True, False)
    assert not users.keys() & {"laptop$", "DC1$", "Administrator", "krbtgt", "Guest"}
    assert ["no"] in [line.split()[1:2] for line in attached.report.splitlines()]

    ids = [attached.spec["ldap"][kind]["idAttribute"] for kind in ("users", "groups")]
    assert ids == (["objectGUID", "objectGUID"] if isinstance(directory, Samba) else ["uid", "nsUniqueId"])

    check_members_are_listed(directory, cloud, attached)
    check_disabling_stops_a_credential(directory, cloud, attached)


def check_members_are_listed(directory, cloud, attached):
    """This fails if the user ID is an operational attribute."""
    directory.add_group(attached.domain, directory.user_dn("plain"), directory.user_dn("comma"))
    group = listed(cloud, attached, "groups")[attached.domain]

    members = cloud.call("GET", f"/groups/{group['id']}/users")["users"]
    # With nesting, Keystone 25 lists the members of the groups that contain this one, and there are none.
    is_misread = cloud.server.packages and "group_ad_nesting" in attached.spec["extraOptions"]
    assert {user["name"] for user in members} == (set() if is_misread else {"plain", "comma"})


def check_disabling_stops_a_credential(directory, cloud, attached):
    name = f"leaver-{attached.domain[-8:]}"
    directory.add_member(INNER_GROUP, directory.add_user(name))
    login = log_in(cloud, attached, name)
    path = f"/users/{login.json()['token']['user']['id']}/application_credentials"
    created = cloud.call("POST", path, {"application_credential": {"name": "job"}}, login.headers["X-Subject-Token"])
    credential = {key: created["application_credential"][key] for key in ("id", "secret")}

    directory.expire(name)
    cloud.server.reload()  # a pooled connection stays bound as the user for up to a minute
    assert log_in(cloud, attached, name).status_code == 401
    assert authenticate(cloud, "application_credential", credential).status_code == 201

    directory.disable(name)
    assert authenticate(cloud, "application_credential", credential).status_code == 401


def test_starttls_needs_only_the_ca(directory, tmp_path):
    done = init(tmp_path, directory, "--url", directory.url, "--start-tls", "--ca-file", directory.ca_file)

    assert done.returncode == 0, done.stderr
    *_, backend = yaml.safe_load_all(done.stdout)
    assert "use_tls" not in backend["spec"]["extraOptions"]
    assert section_of(Spec.model_validate(backend["spec"]))["use_tls"] == "true"


def test_wrong_password_costs_one_bind(directory, tmp_path):
    before = directory.failed_binds(BIND_USER)
    done = init(tmp_path, directory, "--url", directory.tls_url, "--ca-file", directory.ca_file, password="never-valid")

    assert (done.returncode, done.stdout) == (1, "")
    assert directory.failed_binds(BIND_USER) == before + 1


def test_search_returns_only_the_sample(directory):
    with directory.connection() as connection:
        reader = Reader(connection, limit_by_page=isinstance(directory, Samba))
        found = reader.search(directory.base_dn, "(objectClass=person)", ["cn"], limit=2)

    assert (len(found.entries), found.is_complete) == (2, False)


async def test_review_lists_the_members_who_can_log_in(directory, cloud, attached, tmp_path):
    """The directory itself refuses the passwords of the locked and expired accounts, which Keystone cannot see."""
    names = ("plain", "disabled", "branch", "comma", "prüfer", "nested", "ungrouped")

    def admitted():
        return {name for name in names if log_in(cloud, attached, name).ok}

    status = 0
    if not isinstance(directory, Samba):  # Keystone cannot list a group that contains another, so only logins show
        status = 3
        admitted()

    admin = login(cloud, "admin", SYSTEM)
    result = await asyncio.to_thread(review.report, tmp_path, admin, "--project", "demo", status=status)

    listed = {row["person"]["name"] for row in result["rows"] if row["person"]["canLogIn"]}
    assert listed & set(names) == admitted()
