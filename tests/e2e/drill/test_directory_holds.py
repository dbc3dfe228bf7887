"""Holds that meet other edits and a lockout, on Keystone and OpenLDAP with a password policy."""

import ldap3
import pytest
from tests.e2e import example
from tests.e2e.drill.directory import KIND, DirectorySite
from tests.e2e.drill.drill import MACHINE_ARGUMENTS, status_of
from tests.e2e.one_machine.machine import machine
from tests.real.process import poll

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
POLICY = "cn=lockout,dc=planetexpress,dc=com"
MAX_FAILURES = 5


def enable_lockouts(directory):
    conf = directory.folder / "slapd.conf"
    with_module = conf.read_text().replace("moduleload back_mdb", "moduleload back_mdb\nmoduleload ppolicy")
    conf.write_text(f'{with_module}overlay ppolicy\nppolicy_default "{POLICY}"\n')
    directory.stop()
    directory.start()

    with directory.connection() as connection:
        rules = {"pwdAttribute": "userPassword", "pwdLockout": "TRUE", "pwdMaxFailure": MAX_FAILURES}
        connection.add(POLICY, ["device", "pwdPolicy"], rules)


@pytest.fixture(scope="module")
def deployed(tmp_path_factory):
    with machine(tmp_path_factory.mktemp("drill"), *MACHINE_ARGUMENTS) as running:
        enable_lockouts(running.directory)
        site = DirectorySite(running)
        site.deploy()
        yield site


@pytest.fixture
def site(deployed):
    deployed.declare_password(deployed.password)
    deployed.declare_members("ship_crew")
    moorage(deployed, "wait", "--timeout", "300s")
    poll(deployed.has_role, what="the group has its role", limit=60, interval=1)
    return deployed


def moorage(site, command, *options):
    site.machine.run(command, KIND, example.BACKEND, "-n", site.namespace, *options)


def until_held(site, cause):
    def is_held():
        return status_of(site, KIND, example.BACKEND).get("heldChange", {}).get("cause") == cause

    poll(is_held, what=f"the hold is {cause}", limit=60, interval=1)


def test_misspelt_group_keeps_its_role_until_forced(site):
    site.declare_members("ship-crew")
    until_held(site, "SuspectedTypo")
    site.restart_pods()
    assert site.has_role()

    moorage(site, "force-rollout")

    poll(lambda: not site.has_role(), what="the role is revoked", limit=60, interval=1)
    assert site.users_succeed()


def test_held_password_delays_no_revocation(site):
    site.declare_password("next")
    until_held(site, "DirectoryRejects")

    site.declare_members()

    poll(lambda: not site.has_role(), what="the role is revoked", limit=60, interval=1)
    assert site.users_succeed()


def test_typo_that_disables_all_users_is_held_and_fails_if_forced(site):
    def enable_members_of(group):
        dn = f"cn={group},ou=people,dc=planetexpress,dc=com"
        site.declare_options({"user_enabled_emulation": "true", "user_enabled_emulation_dn": dn})

    def status():
        return status_of(site, KIND, example.BACKEND)

    enable_members_of("ship_crew")
    moorage(site, "wait", "--timeout", "120s")
    assert status()["health"]["verdict"] == "Working"

    enable_members_of("ship_crow")
    until_held(site, "DirectoryRejects")
    assert "no enabled user" in status()["heldChange"]["message"]
    site.restart_pods()
    assert site.has_role()

    with site.replacing_pods():
        moorage(site, "force-rollout")
    assert not site.users_succeed()
    poll(lambda: status()["health"]["reason"] == "NoUsersFound", what="the backend is Failing", limit=60, interval=1)

    with site.replacing_pods():
        enable_members_of("ship_crew")
    assert site.has_role()

    # Omitting the options would also admit the users outside the group, so that must be explicit.
    site.declare_options(None)
    until_held(site, "DirectoryRejects")
    assert not site.logs_in("professor")

    with site.replacing_pods():
        site.declare_options({"user_enabled_emulation": "false"})
    assert site.logs_in("professor")

    with site.replacing_pods():
        site.declare_options(None)
    assert site.has_role()


def test_option_that_empties_the_declared_groups_is_held(site):
    site.declare_options({"group_members_are_ids": "true"})
    until_held(site, "DirectoryRejects")
    assert site.has_role()

    site.declare_options(None)


def test_right_password_reaches_the_pods_of_a_locked_account(site):
    site.require_password("rotated")
    assert not any(site.users_succeed() for _ in range(MAX_FAILURES + 1))
    assert not site.directory.takes(example.READER, "rotated")

    with site.replacing_pods():
        site.declare_password("rotated")

    with site.directory.connection() as connection:
        connection.modify(example.READER, {"pwdAccountLockedTime": [(ldap3.MODIFY_DELETE, [])]})
    assert site.users_succeed()
