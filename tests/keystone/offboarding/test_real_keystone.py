"""Offboarding on a real Keystone with its cache on, and OpenLDAP: release 30, and 25 as an acceptance test."""

import json
import shlex
import subprocess
import uuid
from asyncio import to_thread
from dataclasses import dataclass
from pathlib import Path

import ldap3
import pytest
from tests.delegation.federated import FederatedUser
from tests.delegation.harness import running_service
from tests.delegation.releases.hosts import RELEASES
from tests.keystone.audit.running import PROJECT, SYSTEM, environment, login
from tests.keystone.offboarding.logins import Logins, ec2_key, is_valid, logs_in, password, s3_works, trust_scope
from tests.keystone.offboarding.running import report, run, states
from tests.real import glance
from tests.real.delegation.cloud import Cloud, User, running_cloud
from tests.real.directory import CORP, CORP_DOMAIN_CONF, Directory, corp
from tests.real.keystone import PASSWORD
from tests.real.process import poll

pytestmark = pytest.mark.timeout(300)

METHODS = "[auth]\nmethods = password,token,oauth1,application_credential,ec2credential,mapped\n"
CACHE = "[cache]\nbackend = dogpile.cache.memory_pickle\n"
"""Keystone 25 modifies the credentials that it reads from its cache, so the cache must return copies."""
ENABLED_FLAG = "user_enabled_attribute = employeeNumber\nuser_enabled_mask = 2\nuser_enabled_default = 512\n"
NO_AUTH_POOL = "use_auth_pool = false\n"
"""A pooled connection accepts the password that it was bound with for another minute."""
CREDENTIALS = {"application credential", "impersonating trust", "trust", "received trust", "ec2", "s3"}
EVERYTHING = CREDENTIALS | {"token", "password", "oauth1"}


@dataclass
class Site:
    cloud: Cloud
    directory: Directory
    domain_id: str
    release: int
    folder: Path

    @property
    def admin(self):
        return login(self.cloud, "admin", PROJECT)

    def offboard(self, *args, status=0, caller=None):
        return report(self.folder, caller or self.admin, *args, status=status)

    def undo(self, result, variables=None):
        for command in result["undo"]:
            program, *args = shlex.split(command)
            argv = [glance.environment() / "bin" / program, *args]
            subprocess.run(argv, env=environment(self.folder, variables or self.admin), check=True)

    def directory_user(self):
        """A member of a project, both directly and through a directory group."""
        name = f"u{uuid.uuid4().hex[:8]}"
        with self.directory.connection() as ldap:
            ldap.add(dn(name), "inetOrgPerson", {"sn": "x", "cn": "x", "userPassword": PASSWORD})
            ldap.add(f"cn={name},ou=empty,{CORP}", "groupOfNames", {"member": dn(name), "ou": name})

        cloud = self.cloud
        [found] = cloud.call("GET", f"/users?domain_id={self.domain_id}&name={name}")["users"]
        [group] = cloud.call("GET", f"/users/{found['id']}/groups")["groups"]
        user = User(cloud, found["id"], name, self.domain_id, cloud.create("project", domain_id=self.domain_id))
        user.assign("member")
        cloud.call("PUT", f"/projects/{user.project_id}/groups/{group['id']}/roles/{cloud.roles['member']}")
        return user

    def delete_entry(self, entry):
        with self.directory.connection() as ldap:
            assert ldap.delete(entry)

    def add_entry(self, entry, password=PASSWORD):
        with self.directory.connection() as ldap:
            assert ldap.add(entry, "inetOrgPerson", {"sn": "x", "cn": "x", "userPassword": password})

    def disable_in_directory(self, user):
        with self.directory.connection() as ldap:
            ldap.modify(dn(user.name), {"employeeNumber": [(ldap3.MODIFY_REPLACE, ["514"])]})


def dn(name):
    return f"uid={name},ou=people,{CORP}"


@pytest.fixture(
    scope="module", params=[pytest.param(30, marks=pytest.mark.e2e), pytest.param(25, marks=pytest.mark.acceptance)]
)
def site(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("offboard")
    options = {"packages": RELEASES[0].keystone_packages(), "conf": CACHE} if request.param == 25 else {"conf": METHODS}

    with corp(folder / "ldap") as directory, running_cloud(folder / "keystone", **options) as cloud:
        server = cloud.server
        domain_id = cloud.create("domain", name="corp")
        (server.domains / "keystone.corp.conf").write_text(
            CORP_DOMAIN_CONF.format(url=directory.url) + ENABLED_FLAG + NO_AUTH_POOL
        )

        cloud.create("domain", name="stable")
        by_uuid = CORP_DOMAIN_CONF.replace("user_id_attribute = uid", "user_id_attribute = entryUUID")
        by_uuid = by_uuid.replace("ou=people", "ou=empty")
        (server.domains / "keystone.stable.conf").write_text(by_uuid.format(url=directory.url))
        server.reload()
        yield Site(cloud, directory, domain_id, request.param, folder)


def test_local_user_is_suspended_and_restored(site):
    logins = Logins(site.cloud.user("member", name="leaver"))
    assert run(site.folder, site.admin, "leaver").returncode == 2
    assert logins.working() == EVERYTHING

    done = run(site.folder, site.admin, "leaver", "--yes", "-o", "json")
    assert done.returncode == 0, done.stdout + done.stderr
    assert logins.ec2["secret"] not in done.stdout + done.stderr
    assert logins.working() == set()

    result = json.loads(done.stdout)
    kept = ("role", "application-credential", "ec2-credential", "trust", "received-trust")
    assert states(result) == {(kind, "suspended") for kind in kept} | {("oauth1-token", "gone")}

    site.undo(result)
    assert logins.working() == CREDENTIALS | {"password"}


def test_directory_user_is_finished_in_the_directory(site):
    user = site.directory_user()
    logins = Logins(user)
    assert logins.working() == EVERYTHING

    result = site.offboard(user.name, "--yes", status=1)
    assert {kind for kind, state in states(result) if state != "gone"} == {"group-role"}
    assert result["remains"][0]["id"] == "directory-account"
    assert logins.working() == {"password", "token"}

    site.disable_in_directory(user)
    assert site.offboard(user.id, "--yes")["complete"]
    assert logins.working() == ({"token"} if site.release == 25 else set())

    site.delete_entry(dn(user.name))
    assert site.offboard(user.name, "--domain", "corp", "--yes")["user"]["id"] == user.id


@pytest.mark.acceptance
def test_disabling_alone_leaves_oauth1(site):
    logins = Logins(site.cloud.user("member"))
    site.cloud.update("user", logins.user.id, enabled=False)
    assert logins.working() == {"oauth1"}


@pytest.mark.acceptance
def test_federated_user_cannot_sign_on_again(site):
    cloud = site.cloud
    user = FederatedUser(cloud, inherit_from="domain")
    credential = {"id": user.application_credential()[0], "secret": PASSWORD}

    def signs_on():
        return is_valid(cloud, user.sign_on(user.group_id))

    result = site.offboard(user.id, "--yes")
    [role] = [item for item in result["access"] if item["kind"] == "group-role"]
    assert role["inherited"]
    assert role["expiresAt"]
    assert not is_valid(cloud, user.token)
    assert not logs_in(cloud, "application_credential", credential)
    with pytest.raises(AssertionError, match="required_auth_methods"):
        signs_on()

    site.undo(result)
    poll(signs_on, what="the user signs on again")
    assert logs_in(cloud, "application_credential", credential)

    cloud.update("user", user.id, enabled=False)
    if site.release == 25:
        poll(signs_on, what="a user who is only disabled signs on")
    else:
        assert not signs_on()


@pytest.mark.acceptance
def test_federated_name_is_found_once_and_refused_if_shared(site):
    user = FederatedUser(site.cloud)
    user.name = "sam"
    user.sign_on(user.group_id)
    assert site.offboard("sam", "--dry-run")["user"]["id"] == user.id

    namesake = site.cloud.user(name="sam", domain_id=user.domain_id)
    done = run(site.folder, site.admin, "sam", "--domain", user.domain_id, "--yes")
    assert done.returncode == 2
    assert all(id in done.stderr for id in (user.id, namesake.id))


@pytest.mark.acceptance
def test_next_owner_of_a_disabled_users_name_inherits_nothing(site):
    user = site.directory_user()
    logins = Logins(user)
    totp = {"type": "totp", "blob": "GEZDGNBV", "user_id": user.id}
    site.cloud.call("POST", "/credentials", {"credential": totp}, user.token)
    site.disable_in_directory(user)
    assert "application credential" in logins.working()  # Keystone has cached the user

    result = site.offboard(user.name, "--domain", "corp", "--yes")
    assert {kind for kind, state in states(result) if state != "gone"} == {"group-role"}

    with site.directory.connection() as ldap:
        ldap.delete(dn(user.name))
        ldap.add(dn(user.name), "inetOrgPerson", {"sn": "x", "cn": "x", "userPassword": "another"})
    site.cloud.server.reload()  # empties the cache

    assert logins.working() <= {"token"}
    assert site.cloud.call("GET", f"/credentials?user_id={user.id}")["credentials"] == []
    assert site.cloud.call("GET", f"/role_assignments?user.id={user.id}")["role_assignments"] == []


@pytest.mark.acceptance
def test_new_directory_entry_inherits_nothing(site):
    user = site.directory_user()
    logins = Logins(user)
    with site.directory.connection() as ldap:
        ldap.delete(dn(user.name))
        site.cloud.server.reload()  # empties the cache
        result = site.offboard(user.id, "--yes")
        ldap.add(dn(user.name), "inetOrgPerson", {"sn": "x", "cn": "x", "userPassword": "another"})

    assert result["user"]["source"] == "missing"
    assert logins.working() <= {"token"}
    assert site.cloud.call("GET", f"/role_assignments?user.id={user.id}")["role_assignments"] == []


@pytest.mark.acceptance
async def test_grants_are_suspended_or_deleted(site, tmp_path):
    cases = [(lambda: site.cloud.user("member"), "suspended", 0), (site.directory_user, "gone", 1)]

    async with running_service(site.cloud, tmp_path / "service", delegation={"human_grantees": True}) as service:
        await service.register()
        for new_user, state, status in cases:
            user = new_user()
            await service.grant(new_user(), grantee_user_id=user.id)
            grant = await service.grant(user)
            assert (await service.redeem(grant)).status == 200

            result = await to_thread(site.offboard, user.id, "--yes", "--endpoint", service.public, status=status)
            assert {("grant", state), ("received-grant", state)} <= states(result)
            assert (await service.redeem(grant)).status in (400, 403, 404)


@pytest.mark.acceptance
def test_undo_restores_every_kind_of_assignment(site):
    cloud = site.cloud
    user = site.directory_user()
    user.assign("reader", on="system")
    user.assign("reader", on="domains/default")
    cloud.call(
        "PUT", f"/OS-INHERIT/domains/default/users/{user.id}/roles/{cloud.roles['reader']}/inherited_to_projects"
    )

    def assignments():
        found = cloud.call("GET", f"/role_assignments?user.id={user.id}")["role_assignments"]
        return {item["links"]["assignment"] for item in found}

    before = assignments()
    result = site.offboard(user.id, "--yes", status=1)
    assert assignments() == set()

    site.undo(result)
    assert assignments() == before


@pytest.mark.acceptance
def test_key_created_through_a_trust_is_deleted(site):
    if site.release != 25:
        pytest.skip("this release no longer creates such keys")

    cloud = site.cloud
    trustor = cloud.user("member")
    user = cloud.user()
    own_key = ec2_key(trustor, trustor.token)
    key = ec2_key(trustor, cloud.login("password", password(user), trust_scope(trustor.trust(user))))
    cloud.update("user", user.id, enabled=False)
    assert s3_works(cloud, key)

    site.offboard(user.id, "--yes")
    assert not s3_works(cloud, key)
    assert s3_works(cloud, own_key)


@pytest.mark.acceptance
def test_own_account_is_refused_through_any_credential(site):
    owner = site.cloud.user("admin", "member")
    trustee = site.cloud.user()
    credential = {
        "OS_AUTH_URL": site.cloud.url,
        "OS_AUTH_TYPE": "v3applicationcredential",
        "OS_APPLICATION_CREDENTIAL_ID": owner.application_credential()[0],
        "OS_APPLICATION_CREDENTIAL_SECRET": PASSWORD,
    }
    trust = login(site.cloud, trustee.name, {"OS_TRUST_ID": owner.trust(trustee, roles=[{"name": "admin"}])})

    for caller, user in ((credential, owner), (trust, owner), (trust, trustee)):
        assert "your own" in site.offboard(user.id, "--yes", caller=caller, status=1)["refusal"]

    result = site.offboard(trustee.id, "--yes", caller=credential, status=1)
    assert result["notSeen"]
    assert not result["user"]["canLogIn"]


@pytest.mark.acceptance
def test_service_account_cannot_remove_the_last_administrator(site):
    robot = site.cloud.user("service")
    robot.assign("admin", on="system")
    result = site.offboard("admin", "--yes", caller=login(site.cloud, robot.name, SYSTEM), status=1)
    assert "is the last administrator" in result["refusal"]


@pytest.mark.acceptance
@pytest.mark.parametrize(
    ("role", "on", "scope"), [("reader", "system", SYSTEM), ("admin", "domains/default", {"OS_DOMAIN_ID": "default"})]
)
def test_limited_caller_does_not_succeed(site, role, on, scope):
    caller = site.cloud.user()
    caller.assign(role, on=on)
    result = site.offboard(
        site.cloud.user("member").id, "--yes", caller=login(site.cloud, caller.name, scope), status=1
    )
    assert result["notSeen"] or result["failures"]


@pytest.mark.acceptance
@pytest.mark.parametrize("cache", ["warm", "empty"])
def test_deleted_leaver_is_offboarded_and_their_namesake_is_not(site, cache):
    user = site.directory_user()
    user.unassign("member")
    logins = Logins(user)
    namesake = site.cloud.user("member", name=user.name)
    assert logins.working() >= CREDENTIALS

    site.delete_entry(dn(user.name))
    if cache == "empty":
        site.cloud.server.reload()

    assert run(site.folder, site.admin, user.name, "--yes").returncode == 2
    assert site.offboard(user.name, "--domain", "corp", "--yes")["user"]["id"] == user.id
    assert run(site.folder, site.admin, user.name, "--yes").returncode == 2
    assert logs_in(site.cloud, "password", password(namesake))

    site.add_entry(dn(user.name), "another")
    assert logins.working() <= {"token"}


@pytest.mark.acceptance
def test_deleted_leaver_is_found_when_the_id_is_not_the_name(site):
    cloud = site.cloud
    entry = f"uid=Robin,ou=empty,{CORP}"
    site.add_entry(entry)
    [domain] = cloud.call("GET", "/domains?name=stable")["domains"]
    [found] = cloud.call("GET", f"/users?domain_id={domain['id']}&name=Robin")["users"]
    user = User(cloud, found["id"], "Robin", domain["id"], cloud.create("project"))
    user.assign("member")
    user.application_credential()

    site.delete_entry(entry)
    cloud.server.reload()
    assert site.offboard(user.id, "--dry-run")["user"]["domainName"] == "stable"

    site.offboard("robin", "--domain", "stable", "--yes")
    system_token = cloud.login("token", {"id": cloud.admin_token}, {"system": {"all": True}})
    left = cloud.call("GET", f"/users/{user.id}/application_credentials", None, system_token)
    assert left["application_credentials"] == []


@pytest.mark.acceptance
def test_service_account_keeps_working_unless_asked(site):
    robot = site.cloud.user("service")
    site.offboard(robot.id, "--yes", status=1)
    assert logs_in(site.cloud, "password", password(robot))

    auth = {"auth_url": site.cloud.url, "username": "admin", "password": PASSWORD, "project_name": "admin"}
    auth |= {"user_domain_id": "default", "project_domain_id": "default"}
    clouds = site.folder / "lab.yaml"
    clouds.write_text(json.dumps({"clouds": {"lab": {"auth": auth}}}))
    variables = {"OS_CLIENT_CONFIG_FILE": str(clouds)}

    result = site.offboard(robot.id, "--yes", "--allow-service-account", "--os-cloud", "lab", caller=variables)
    assert not logs_in(site.cloud, "password", password(robot))

    site.undo(result, variables)
    assert logs_in(site.cloud, "password", password(robot))


@pytest.mark.acceptance
def test_federated_administrator_offboards(site, request):
    cloud = site.cloud
    admin = FederatedUser(cloud)
    request.addfinalizer(
        lambda: cloud.update("user", admin.id, enabled=False)
    )  # or they succeed `admin` in other tests
    admin.assign("admin")
    admin.assign("admin", on="system")
    token = admin.sign_on(admin.group_id)
    caller = {"OS_AUTH_URL": cloud.url, "OS_AUTH_TYPE": "v3token", "OS_TOKEN": token, "OS_PROJECT_ID": admin.project_id}

    local = Logins(cloud.user("member"))
    if site.release == 25:  # its policy keeps other users' credentials from project scope
        assert site.offboard(local.user.name, "--yes", caller=caller, status=1)["notSeen"]
        assert local.working() == {"oauth1"}
        return

    site.offboard(local.user.name, "--yes", caller=caller)
    assert local.working() == set()

    refused = site.offboard("admin", "--domain", "Default", "--dry-run", caller=caller, status=1)
    assert "--allow-service-account" in refused["refusal"]

    deleted = Logins(site.directory_user())
    site.delete_entry(dn(deleted.user.name))
    cloud.server.reload()
    result = site.offboard(deleted.user.name, "--domain", "corp", "--yes", caller=caller, status=1)
    assert {gap["id"] for gap in result["notSeen"]} == {"filtered"}

    site.add_entry(dn(deleted.user.name), "another")
    assert deleted.working() <= {"token"}
