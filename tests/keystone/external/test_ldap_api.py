"""LDAP backends with `domainConfig: API`."""

import copy
from datetime import timedelta

import pytest
from tests.keystone.external.harness import PROBE_AT
from tests.keystone.external.stub_cloud import BIND_PASSWORD, UNREACHABLE_URL, USER

from moorage.app.resources.deletion_effects import effects
from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.keystone.types.backend import ADOPT_CONFIG

ADOPT = {"mode": "Adopt"}
FOREIGN = {"identity": {"driver": "ldap"}, "ldap": {"url": "ldap://old.test", "password": BIND_PASSWORD}}


@pytest.fixture(autouse=True)
async def keystone(env):
    await env.add_keystone(domainConfig="API")


@pytest.fixture
async def stored(env):
    """Attach a backend, and return a copy of the stored configurations."""
    await env.add_ldap()
    await env.converge()
    env.cloud.requests.clear()
    return copy.deepcopy(env.cloud.configs)


def options(env):
    return env.cloud.configs[env.cloud.domain_id("corp")]["ldap"]


def domain_names(env):
    return sorted(domain["name"] for domain in env.cloud.domains.values())


def unreachable(_target):
    return ProbeResult("False", "AddressUnreachable", "timed out")


async def test_attach_tries_before_it_writes(env):
    await env.add_ldap()
    await env.converge()
    assert await env.reason("Ready") == "AllReady"
    own = env.cloud.domain_id("corp")
    assert [own in path for method, path, _ in env.cloud.writes() if method == "PUT"] == [False, True]
    assert domain_names(env) == ["Default", "corp"]
    assert list(env.cloud.configs) == [own]


async def test_steady_state_writes_nothing(env, stored):
    before = await env.get()
    await env.converge()
    await env.edit(domain={"deletionPolicy": "Delete"})
    await env.converge()
    assert env.cloud.writes() == []
    assert (await env.get())["status"]["domainConfig"] == before["status"]["domainConfig"]


async def test_status_and_events_hide_the_password(env, stored):
    assert BIND_PASSWORD not in repr([await env.get(), env.events])


async def test_ignored_configuration_is_not_stored(env):
    env.cloud.from_database = False
    env.cloud.files["corp"] = FOREIGN["ldap"]  # this alone would make the domain look configured
    await env.add_ldap()
    await env.converge()
    condition = await env.condition("ConfigProjected")
    assert condition["reason"] == "ConfigurationIgnored"
    assert "domain_configurations_from_database" in condition["message"]
    assert env.cloud.configs == {}

    env.cloud.from_database = True
    await env.edit(annotations={PROBE_AT: "1"})
    await env.converge()
    assert await env.reason("Ready") == "AllReady"


async def test_change_that_fails_its_trial_is_held_until_forced(env, stored):
    await env.edit(ldap={"url": UNREACHABLE_URL})
    await env.converge()
    condition = await env.condition("ConfigProjected")
    assert condition["reason"] == "ChangeHeldBack"
    assert env.cloud.configs == stored
    assert domain_names(env) == ["Default", "corp"]

    await env.follow_advice(FORCE_ROLLOUT)
    assert options(env)["url"] == UNREACHABLE_URL
    assert await env.reason("ConfigProjected") == "KeystoneCannotUseDirectory"


async def test_reverted_change_is_ready_without_a_write(env, stored):
    await env.edit(ldap={"url": UNREACHABLE_URL})
    await env.converge()
    await env.edit(ldap={"url": "ldap://directory.test"})
    env.cloud.requests.clear()
    await env.converge()
    assert await env.reason("Ready") == "AllReady"
    assert env.cloud.writes() == []


async def test_password_that_the_directory_rejects_never_reaches_keystone(env, stored):
    await env.secret("bind", password="typo")
    await env.converge()
    assert await env.reason("ConfigProjected") == "ChangeHeldBack"
    assert env.cloud.writes() == []


async def test_empty_group_tree_holds_only_a_changed_group_search(env):
    env.probe = lambda _: ProbeResult("True", "DirectoryAnswers", "no groups", Impact.NO_GROUPS, user=USER)
    await env.add_ldap(ldap={"groups": {"treeDN": "ou=groups"}})
    await env.converge()
    await env.edit(extraOptions={"page_size": "100"})
    await env.converge()
    assert await env.reason("Ready") == "AllReady"
    await env.edit(ldap={"groups": {"treeDN": "ou=other"}})
    await env.converge()
    assert await env.reason("ConfigProjected") == "ChangeHeldBack"


async def test_dry_run_says_whether_logins_stop(env, stored):
    env.cloud.configs[env.cloud.add("foreign")["id"]] = FOREIGN
    await env.add_ldap("foreign", domain=ADOPT)
    await env.converge()
    first_lines = [(await effects(env.client, await env.get(name)))[0] for name in ("corp", "foreign")]
    assert [line.split()[0] for line in first_lines] == ["deletes", "keeps"]


async def test_rotated_password_is_written(env, stored):
    env.cloud.bind_password = "rotated"
    await env.secret("bind", password="rotated")
    await env.converge()
    assert options(env)["password"] == "rotated"
    assert env.cloud.failed_binds == 0


async def test_changed_id_attribute_is_held_while_the_password_rotates(env, stored):
    await env.edit(ldap={"users": {"idAttribute": "mail"}})
    env.cloud.bind_password = "rotated"
    await env.secret("bind", password="rotated")
    await env.converge()
    assert await env.reason("ConfigProjected") == "ChangeHeldBack"
    assert (options(env)["user_id_attribute"], options(env)["password"]) == ("uid", "rotated")


@pytest.mark.parametrize("option", ["user_tree_dn", "password"])
async def test_drift_is_repaired(env, stored, option):
    options(env)[option] = "changed by hand"
    await env.converge()
    assert env.cloud.configs == stored
    assert await env.reason("Ready") == "AllReady"


@pytest.mark.parametrize("extra", [{"page_size": "many"}, {"group_ad_nesting": "true"}, {"tls_req_cert": "never"}])
async def test_value_that_bypassed_admission_is_not_sent(env, stored, extra):
    await env.edit(extraOptions=extra)
    await env.add_ldap("other", extraOptions=extra)
    await env.converge()
    assert env.cloud.configs == stored
    assert not [path for method, path, _ in env.cloud.writes() if method == "PUT"]
    assert {(await env.condition("Ready", name))["status"] for name in ("corp", "other")} == {"False"}


async def test_directory_that_only_keystone_reaches_is_ready(env):
    env.probe = unreachable
    await env.add_ldap()
    await env.converge()
    assert await env.reason("Ready") == "AllReady"


async def test_failed_binds_back_off_across_restarts(env):
    env.probe = unreachable
    await env.secret("bind", password="typo")
    await env.add_ldap()
    for minutes in range(0, 30, 4):
        env.elapsed = timedelta(minutes=minutes)
        await env.converge()
    assert await env.reason("ConfigProjected") == "KeystoneCannotUseDirectory"
    assert env.cloud.failed_binds == 2


async def test_backends_with_one_account_share_its_count(env):
    env.probe = unreachable
    await env.secret("bind", password="typo")
    async with env.operator() as converge:
        for name in ("corp", "second"):
            await env.add_ldap(name, domain={"name": name})
            await converge()

        env.elapsed = timedelta(minutes=6)
        await converge()

    assert env.cloud.failed_binds == 3  # the second backend's first failure was the account's second


async def test_refused_trial_leaves_no_domain(env):
    env.cloud.fail("PUT .*/config", 403, times=100)
    await env.add_ldap()
    await env.converge()
    assert await env.reason("ConfigProjected") == "RefusedByKeystone"
    assert domain_names(env) == ["Default", "corp"]


async def test_failed_write_is_retried(env):
    env.cloud.fail(f"PUT .*/{env.cloud.add('corp')['id']}/config", 500, times=100)
    await env.add_ldap(domain=ADOPT)
    await env.converge()
    assert await env.reason("ConfigProjected") == "IdentityAPIError"
    env.cloud.failures.clear()
    await env.converge()
    assert await env.reason("Ready") == "AllReady"


async def test_domain_with_sql_users_is_refused(env):
    env.cloud.sql_users[env.cloud.add("corp")["id"]] = ["heat"]
    await env.add_ldap(domain=ADOPT)
    await env.converge()
    assert await env.reason("DomainReady") == "DomainHasUsers"
    assert env.cloud.writes() == []


async def test_foreign_configuration_is_neither_changed_nor_deleted(env):
    env.cloud.configs[env.cloud.add("corp")["id"]] = FOREIGN
    await env.add_ldap(domain=ADOPT)
    await env.converge()
    assert await env.reason("ConfigProjected") == "ForeignConfiguration"
    await env.delete()
    await env.converge()
    assert await env.get() is None
    assert env.cloud.writes() == []


async def test_adoption_must_keep_user_ids(env):
    env.cloud.configs[env.cloud.add("corp")["id"]] = FOREIGN
    await env.add_ldap(domain=ADOPT, annotations={ADOPT_CONFIG: "true"})
    await env.converge()
    assert "spec.ldap.users.idAttribute" in (await env.condition("ConfigProjected"))["message"]
    assert env.cloud.writes() == []

    await env.edit(ldap={"users": {"idAttribute": "cn"}})
    await env.converge()
    assert "idAttribute" not in (await env.condition("ConfigProjected"))["message"]

    await env.follow_advice(FORCE_ROLLOUT)
    assert await env.reason("Ready") == "AllReady"
    assert options(env)["url"] == "ldap://directory.test"


async def test_failed_adoption_leaves_the_configuration(env):
    env.cloud.configs[env.cloud.add("corp")["id"]] = FOREIGN
    ldap = {"url": UNREACHABLE_URL, "users": {"idAttribute": "cn"}}
    await env.add_ldap(domain=ADOPT, annotations={ADOPT_CONFIG: "true"}, ldap=ldap, onDelete="Delete")
    await env.converge()
    await env.follow_advice(FORCE_ROLLOUT)
    await env.delete()
    await env.converge()
    assert list(env.cloud.configs.values()) == [FOREIGN]


@pytest.mark.parametrize(("policy", "domains"), [("Retain", ["Default", "corp"]), ("Delete", ["Default"])])
async def test_deletion_removes_the_configuration_first(env, stored, policy, domains):
    await env.edit(domain={"deletionPolicy": policy})
    await env.delete()
    await env.converge()
    assert await env.get() is None
    assert env.cloud.writes()[0][1].endswith("/config")
    assert (env.cloud.configs, domain_names(env)) == ({}, domains)


async def test_deletion_waits_for_a_credential(env, stored):
    await env.secret("admin", password="wrong")
    await env.delete()
    await env.converge()
    assert await env.reason("Ready") == "Deleting"
    await env.secret("admin", password=env.cloud.password)
    await env.converge()
    assert (await env.get(), env.cloud.configs) == (None, {})


async def test_outage_releases_only_an_edit_that_was_never_rejected(env, stored):
    await env.edit(ldap={"url": UNREACHABLE_URL})
    await env.converge()

    env.cloud.directory_is_down = True
    await env.edit(domain={"deletionPolicy": "Delete"})
    await env.converge()
    assert env.cloud.configs == stored

    await env.edit(ldap={"url": "ldap://standby.test"})
    await env.converge()
    assert options(env)["url"] == "ldap://standby.test"


async def test_rejection_is_stored_beside_another_hold(env, stored):
    await env.edit(ldap={"users": {"idAttribute": "mail"}})
    await env.secret("bind", password="typo")
    await env.converge()

    env.cloud.directory_is_down = True
    await env.converge()

    assert env.cloud.configs == stored
