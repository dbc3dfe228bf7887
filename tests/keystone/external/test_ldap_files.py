"""LDAP backends with `domainConfig: Files`."""

import configparser
from dataclasses import replace
from datetime import timedelta

import pytest
from tests.keystone.external.stub_cloud import USER

from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.backend.clients.ldap.result import ProbeResult
from moorage.keystone.backend.reconcile.ldap.external import observe_installed_file
from moorage.kube.resources import SECRETS
from moorage.openstack.identity.directory import Directory
from moorage.openstack.scripts.access_change import Access, Person, Samples

FILE = "keystone.corp.conf"


@pytest.fixture(autouse=True)
async def keystone(env):
    env.cloud.from_database = False
    await env.add_keystone(ldapCAFile="/etc/pki/ca.pem")


async def install(env):
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_string((await env.files())[FILE].decode())
    env.cloud.files["corp"] = dict(parser["ldap"])


@pytest.fixture
async def published(env):
    """Attach a backend, install its file, and return the Secret's data."""
    await env.add_ldap()
    await env.converge()
    await install(env)
    await env.converge()
    return await env.files()


async def test_ready_needs_the_installed_file(env):
    await env.add_ldap()
    await env.converge()
    condition = await env.condition("ConfigProjected")
    assert condition["reason"] == "ConfigurationIgnored"
    assert "cloud-domains" in condition["message"]
    await install(env)
    await env.converge()
    assert await env.reason("Ready") == "AllReady"
    assert env.cloud.configs == {}


async def test_tls_uses_the_bundle_on_the_hosts(env):
    await env.secret("ca", **{"ca.crt": "only the probe reads this"})
    await env.add_ldap(ldap={"url": "ldaps://directory.test", "tls": {"caBundleSecretRef": {"name": "ca"}}})
    await env.converge()
    await install(env)
    assert list(await env.files()) == [FILE]
    assert env.cloud.files["corp"]["tls_cacertfile"] == "/etc/pki/ca.pem"


async def test_rejected_password_keeps_the_file(env, published):
    await env.secret("bind", password="typo")
    await env.converge()
    assert await env.reason("ConfigProjected") == "ChangeHeldBack"
    assert await env.files() == published


async def test_missing_bind_secret_keeps_the_file(env, published):
    await env.delete("bind", SECRETS)
    await env.converge()
    assert await env.reason("ConfigProjected") == "ChangeHeldBack"
    assert await env.files() == published


async def test_lost_line_keeps_the_file_until_its_default_is_stated(env, published):
    await env.edit(ldap={"users": {"nameAttribute": None}})
    await env.converge()
    assert (await env.get())["status"]["heldChange"]["fields"] == ["spec.ldap.users.nameAttribute"]
    assert await env.files() == published

    await env.edit(ldap={"users": {"nameAttribute": "sn"}})
    await env.converge()
    assert b"user_name_attribute = sn" in (await env.files())[FILE]


async def test_removal_is_not_ready_while_keystone_finds_the_leaver(env, published, monkeypatch):
    leaver = "leaver"
    before, after = Access([], {leaver: Person("1", frozenset())}), Access([], {})
    monkeypatch.setattr(observe_installed_file, "estimate", lambda _server, _edit: Samples(before, after, after))

    works, list_users = env.probe, Directory.users
    env.probe = lambda target: replace(works(target), server=target)

    async def users(directory, domain, name=""):
        is_admitted = name == leaver and "user_filter" not in env.cloud.files["corp"]
        return await list_users(directory, domain, USER if is_admitted else name)

    monkeypatch.setattr(Directory, "users", users)

    await env.edit(ldap={"users": {"filter": "(!(uid=leaver))"}})
    await env.converge()
    assert await env.reason("ConfigProjected") == "ConfigurationIgnored"
    assert (await env.get())["status"]["domainConfig"]["installed"]["leavers"] == [{"name": leaver}]

    await install(env)
    await env.converge()
    assert await env.reason("Ready") == "AllReady"


async def test_removal_that_cannot_be_verified_is_unknown_until_it_is_confirmed(env, published):
    await env.edit(ldap={"users": {"filter": "(ou=staff)"}})
    await env.converge()
    status = (await env.get())["status"]
    assert status["health"]["reason"] == "RemovalUnverified"

    await env.edit(annotations={FORCE_ROLLOUT: status["domainConfig"]["installed"]["published"]})
    await env.converge()
    assert (await env.get())["status"]["health"]["verdict"] == "Working"


async def test_removal_during_an_outage_of_the_operators_path_is_not_ready(env, published):
    env.probe = lambda _target: ProbeResult("False", "AddressUnreachable", "connection refused")
    await env.edit(ldap={"users": {"filter": "(ou=staff)"}})
    await env.converge()
    assert await env.reason("ConfigProjected") == "ConfigurationIgnored"


async def test_starttls_that_the_directory_lacks_keeps_the_file(env, published):
    works = env.probe
    env.probe = lambda target: ProbeResult("False", "TLSFailed", "unsupported") if target.start_tls else works(target)
    await env.secret("ca", **{"ca.crt": "only the probe reads this"})
    await env.edit(ldap={"tls": {"caBundleSecretRef": {"name": "ca"}}})
    await env.converge()
    assert 'use_tls: "false"' in (await env.get())["status"]["heldChange"]["message"]
    assert await env.files() == published

    await env.edit(extraOptions={"use_tls": "false"})
    await env.converge()
    assert await env.reason("Ready") == "AllReady"


async def test_outdated_file_is_reported_without_locking_the_account(env, published):
    env.cloud.bind_password = "rotated"
    await env.secret("bind", password="rotated")
    for minutes in range(0, 30, 4):
        env.elapsed = timedelta(minutes=minutes)
        await env.converge()
    assert await env.reason("ConfigProjected") == "KeystoneCannotUseDirectory"
    assert b"rotated" in (await env.files())[FILE]
    assert env.cloud.failed_binds == 2


async def test_domain_with_sql_users_gets_no_file(env):
    env.cloud.sql_users[env.cloud.add("corp")["id"]] = ["heat"]
    await env.add_ldap(domain={"mode": "Adopt"})
    await env.converge()
    assert await env.reason("DomainReady") == "DomainHasUsers"
    assert await env.files() == {}


async def test_configuration_in_the_database_is_not_mistaken_for_the_file(env):
    env.cloud.from_database = True
    env.cloud.configs[env.cloud.add("corp")["id"]] = {"ldap": {"url": "ldap://a", "password": env.cloud.bind_password}}
    await env.add_ldap(domain={"mode": "Adopt"})
    await env.converge()
    assert await env.reason("ConfigProjected") == "ForeignConfiguration"
    await env.delete()
    await env.converge()
    assert env.cloud.writes() == []


async def test_retained_domain_warns_about_its_file(env, published):
    await env.delete()
    await env.converge()
    assert (await env.get(), await env.files()) == (None, {})
    assert "DomainFileRetained" in {event.reason for event in env.events}


async def test_domain_is_deleted_after_its_file(env, published):
    await env.edit(domain={"deletionPolicy": "Delete"})
    await env.delete()
    await env.converge()
    assert await env.reason("Ready") == "Deleting"
    assert env.cloud.domains[env.cloud.domain_id("corp")]["enabled"]
    env.cloud.files.clear()
    await env.converge()
    assert (await env.get(), list(env.cloud.domains)) == (None, ["default"])


async def test_adopted_file_keeps_user_ids_and_is_released(env):
    env.cloud.add("corp")
    env.cloud.files["corp"] = {"url": "ldap://directory.test", "password": env.cloud.bind_password}
    await env.add_ldap(domain={"mode": "Adopt"}, ldap={"users": {"idAttribute": "mail"}})
    await env.converge()
    assert await env.reason("DomainReady") == "ChangeHeldBack"
    assert await env.files() == {}

    await env.edit(ldap={"users": {"idAttribute": "uid"}})
    await env.converge()
    assert await env.reason("Ready") == "AllReady"

    await env.delete()
    await env.converge()
    assert (await env.get(), list(await env.files())) == (None, [FILE])
    assert not (await env.get("cloud-domains", SECRETS))["metadata"].get("ownerReferences")
    assert env.cloud.writes() == []
