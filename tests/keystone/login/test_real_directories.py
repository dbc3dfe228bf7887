"""`explain-login` agrees with real logins, on Samba and 389 Directory Server with a real Keystone."""

import asyncio
import uuid
from dataclasses import dataclass
from pathlib import Path

import pytest
import requests
from tests.keystone.external.harness import Harness, harness
from tests.keystone.login.harness import explain_login, explained, problems
from tests.real import keystone
from tests.real.corporate import BIND_USER, GROUP, MAIL_DOMAIN, PASSWORD, CorporateDirectory
from tests.real.delegation.cloud import Cloud
from tests.real.dirsrv import dirsrv, read_access_except
from tests.real.samba import Samba, samba

from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]

CONF = "[identity]\ndomain_configurations_from_database = true\ncaching = false\n"
CA_FILE = "/etc/keystone/ldap-ca.pem"


@pytest.fixture(scope="module", params=[dirsrv, samba])
def directory(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("directory")) as running:
        yield running


@pytest.fixture(scope="module")
def cloud(directory, tmp_path_factory):
    with keystone.keystone(tmp_path_factory.mktemp("keystone"), conf=CONF) as server:
        (server.folder / "etc/ldap-ca.pem").write_bytes(directory.authority.pem)
        running = Cloud(server)
        for name in ("demo", "other"):
            running.create("project", name=name, domain_id="default")
        yield running


@dataclass
class Site:
    env: Harness
    cloud: Cloud
    directory: CorporateDirectory
    folder: Path
    domain: str

    async def attach(self, options=None, **users):
        """Attach the directory, with a role on the project `demo` for GROUP. An option of None is left out."""
        spec = self.directory.backend_spec()
        spec["ldap"]["users"] |= users
        spec["extraOptions"]["use_auth_pool"] = "false"  # a pooled bind outlives the disabling of its account
        spec["extraOptions"] = {
            name: value for name, value in (spec["extraOptions"] | (options or {})).items() if value
        }
        await self.env.add_ldap(self.domain, **spec)
        await self.env.converge()
        assert await self.env.reason("Ready", self.domain) == "AllReady"

        self.grant("groups", GROUP)

    def grant(self, kind, name):
        actor = self.id_of(kind, name, f"&domain_id={self.id_of('domains', self.domain)}")
        path = f"/projects/{self.id_of('projects', 'demo')}/{kind}/{actor}/roles/{self.id_of('roles', 'member')}"
        self.cloud.call("PUT", path)

    def id_of(self, kind, name, query=""):
        return self.cloud.call("GET", f"/{kind}?name={name}{query}")[kind][0]["id"]

    def log_in(self, name, project="demo"):
        user = {"name": name, "password": PASSWORD, "domain": {"name": self.domain}}
        scope = {"project": {"name": project, "domain": {"name": "Default"}}}
        return self.authenticate("password", {"user": user}, scope=scope)

    def authenticate(self, method, credentials, **scope):
        body = {"auth": {"identity": {"methods": [method], method: credentials}, **scope}}
        return requests.post(f"{self.cloud.url}/auth/tokens", json=body, timeout=60)

    async def explain(self, name, project="demo"):
        """Return the JSON output, after comparing its verdict with a real login."""
        result = await explained(self.env, self.folder, "--project", project, "--", name)
        login = await asyncio.to_thread(self.log_in, name, project)
        assert login.ok == (result["status"] != "failed"), result
        return result

    async def reasons(self, *names):
        return {name: (await self.explain(name))["reason"] for name in names}


@pytest.fixture
async def site(directory, cloud, tmp_path, monkeypatch):
    monkeypatch.setattr("moorage.runtime.probes.WAIT_SECONDS", 30)
    async with harness(tmp_path, cloud.url) as env:
        await env.secret("admin", password=keystone.PASSWORD)
        await env.secret("corp-bind", username=directory.bind_dn, password=directory.bind_password)
        await env.secret("corp-ca", **{"ca.crt": directory.ca_file.read_text()})
        await env.add_keystone(domainConfig="API", ldapCAFile=CA_FILE)
        yield Site(env, cloud, directory, tmp_path, f"corp-{uuid.uuid4().hex[:8]}")


async def test_each_account_is_explained(site, directory):
    is_samba = isinstance(directory, Samba)
    directory.add_group("roleless", directory.add_user("guest1"))
    await site.attach()
    expected = {
        "plain": None,
        "PLAIN": None,
        "branch": None,
        "comma": None,
        "prüfer": None,
        "disabled": "AccountDisabled",
        "locked": "AccountLocked",
        "expired": "AccountExpired" if is_samba else "PasswordExpired",
        "mustchange": "PasswordMustChange" if is_samba else None,
        "nested": "NestedGroupNotResolved",
        "ungrouped": "NoGroup",
        "guest1": "NoRole",
        "nobody": "UserNotFound",
        "plain@corp.test": "WrongLoginName",
        f"plain@{MAIL_DOMAIN}": "WrongLoginName",
        "CORP\\plain": "WrongLoginName",
    }
    expected |= dict.fromkeys(["*", "pl*", "x)(uid=plain", "a>=b", "a:=b", "\\70lai", "x&name=plain"], "UserNotFound")

    assert await site.reasons(*expected) == expected
    assert (await site.explain("plain", "other"))["reason"] == "NoRole"
    assert (await site.explain("plain", "missing"))["reason"] == "ProjectNotFound"
    assert 'Log in as "plain"' in (await explain_login(site.env, site.folder, "CORP\\plain")).stdout

    site.grant("users", "ungrouped")
    assert await site.reasons("ungrouped") == {"ungrouped": None}
    for name, source in (("plain", f"through group {GROUP}"), ("ungrouped", "assigned directly")):
        roles = (await site.explain(name))["roleSources"]
        assert {(item["role"], item["source"]) for item in roles} == {("member", source), ("reader", source)}

    site.cloud.update("domain", site.id_of("domains", site.domain), enabled=False)
    assert await site.reasons("plain") == {"plain": "DomainDisabled"}


async def test_entries_outside_the_search(site, directory):
    directory.add_user("outsider", parent=directory.groups_dn)
    await site.attach({"query_scope": "one"}, filter=f"(!(mail=comma@{MAIL_DOMAIN}))")
    expected = {"outsider": "OutsideUserTree", "branch": "OutsideQueryScope", "comma": "OutsideFilter"}

    assert await site.reasons(*expected) == expected


@pytest.mark.parametrize("reads_flag", [True, False])
async def test_application_credential_of_a_disabled_account(site, directory, reads_flag):
    name = f"leaver{int(reads_flag)}"
    directory.add_member(GROUP, directory.add_user(name))
    flag_options = [name for name in directory.backend_spec()["extraOptions"] if name.startswith("user_enabled_")]
    await site.attach(dict.fromkeys(flag_options) | ({} if reads_flag else EVERYONE_ENABLED))
    login = site.log_in(name)
    path = f"/users/{login.json()['token']['user']['id']}/application_credentials"
    created = site.cloud.call(
        "POST", path, {"application_credential": {"name": "job"}}, login.headers["X-Subject-Token"]
    )
    credential = {key: created["application_credential"][key] for key in ("id", "secret")}

    directory.disable(name)

    assert (await site.explain(name))["applicationCredentialsStop"] is reads_flag
    assert site.authenticate("application_credential", credential).ok is not reads_flag


async def test_wrong_bind_password_costs_one_bind(site, directory):
    await site.attach()
    await site.env.secret("corp-bind", password="never-valid")
    await site.env.edit(site.domain, ldap={"url": f"{directory.tls_url},{directory.tls_url}/"})

    done = await explain_login(site.env, site.folder, "plain")

    assert done.returncode == 3
    assert "(BindRefused)" in done.stdout
    assert "never-valid" not in done.stdout + done.stderr
    assert directory.failed_binds(BIND_USER) == 1


async def test_hidden_attribute_is_reported(site, directory):
    if isinstance(directory, Samba):
        pytest.skip("this access rule is written for 389 Directory Server")
    await site.attach()

    directory.change(directory.base_dn, aci=read_access_except("userPassword", "accountUnlockTime"))
    try:
        result = await explained(site.env, site.folder, "locked")
    finally:
        directory.change(directory.base_dn, aci=read_access_except("userPassword"))

    assert result["status"] == "unknown"
    assert problems(result) == {"lockout": "AttributeUnreadable"}
