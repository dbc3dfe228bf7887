"""A backend whose declared groups have no member that Keystone can see is not reported as Working."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
from ldap3 import Connection
from tests.keystone.external.stub_cloud import USER
from tests.keystone.roles import group, opened
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp

from moorage.core.health import health_of
from moorage.keystone.backend.clients.ldap.connection import ConnectionFailed
from moorage.keystone.backend.clients.ldap.result import ProbeResult
from moorage.keystone.backend.clients.ldap.sample import listed_members
from moorage.keystone.backend.clients.ldap.target import target_of
from moorage.keystone.backend.reconcile.ldap import lookups
from moorage.keystone.backend.reconcile.ldap.external.state import UNUSABLE, UserLookup
from moorage.keystone.backend_settings.ldap.variant import BindCredentials
from moorage.keystone.types.backend import Ldap
from moorage.openstack.identity.directory import Directory
from moorage.openstack.identity.errors import NotConnected

ANSWERS = ProbeResult("True", "DirectoryAnswers", "bind works", user=USER)


@pytest.fixture
def listed(monkeypatch):
    monkeypatch.setattr(lookups, "listed_members", Mock(return_value=[USER]))
    return lookups.listed_members


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["Keystone", "API", "Files"])
async def test_health_is_unknown_until_keystone_sees_a_member(kind, tmp_path, listed, monkeypatch):
    async with opened(tmp_path, kind) as env:
        env.probe = lambda target: replace(ANSWERS, server=target)
        await env.attach_groups("corp", [group("staff", "member"), group("ops", "reader")])
        await env.settle()

        health = health_of(await env.get())
        assert (health.verdict, health.reason, health.blocks_success) == ("Unknown", "NoGroupMembers", False)
        assert health.message.startswith("Keystone finds no enabled member")
        assert await env.reason("Ready") == "AllReady"

        monkeypatch.setattr(Directory, "group_names", AsyncMock(return_value=["Staff"]))
        await env.settle()
        assert health_of(await env.get()).verdict == "Working"

        listed.reset_mock()
        await env.settle()
        assert health_of(await env.get()).verdict == "Working"
        listed.assert_not_called()


@pytest.mark.slow
@pytest.mark.parametrize("obstacle", ["nesting", "outage"])
async def test_check_that_cannot_tell_changes_no_verdict(obstacle, tmp_path, listed):
    if obstacle == "outage":
        listed.side_effect = ConnectionFailed(ProbeResult("False", "SearchFailed", "busy"))

    async with opened(tmp_path, "API") as env:
        env.probe = lambda target: replace(ANSWERS, server=replace(target, nesting=obstacle == "nesting"))
        await env.attach_groups("corp", [group("staff", "member")])
        await env.settle()

        assert health_of(await env.get()).verdict == "Working"


def member_of(*groups):
    return UserLookup("Found", groups=frozenset(groups))


@pytest.mark.parametrize(
    ("responses", "reason"),
    [
        ([], "NoGroupMembers"),
        ([member_of(), member_of("other")], "NoGroupMembers"),
        ([member_of(), member_of("staff")], "MemberFound"),
        ([UserLookup(UNUSABLE), member_of("staff")], "KeystoneNotAsked"),
        ([NotConnected("Keystone", "refused")], "KeystoneNotAsked"),
    ],
)
async def test_keystone_decides(responses, reason, listed, monkeypatch):
    listed.return_value = [USER] * len(responses)
    monkeypatch.setattr(lookups, "find_user", AsyncMock(side_effect=responses))

    check = await lookups._look_up_members(SimpleNamespace(identity=Mock(), domain_id="id"), None, ["Staff", "ops"])

    assert check.reason == reason
    assert not any(call.kwargs["may_list"] for call in lookups.find_user.call_args_list)


def sample(folder, users, monkeypatch):
    """Return the number of names and of searches, for an empty group and four that list everybody."""
    entries = [
        f"dn: cn=g{number},{CORP}\nobjectClass: posixGroup\ncn: g{number}\ngidNumber: {number}\n"
        + "".join(f"memberUid: u{user}\n" for user in range(users if number else 0))
        for number in range(5)
    ]
    spec = {
        "suffix": CORP,
        "bindCredentialsSecretRef": {"name": "bind"},
        "users": {"treeDN": f"ou=people,{CORP}", "idAttribute": "uid", "nameAttribute": "uid"},
        "groups": {"treeDN": CORP, "objectClass": "posixGroup", "nameAttribute": "cn", "memberAttribute": "memberUid"},
    }

    with corp(folder, users=users, more_ldif="\n".join(entries)) as directory, monkeypatch.context() as patched:
        ldap = Ldap.model_validate(spec | {"url": directory.url})
        target = target_of(ldap, {}, BindCredentials(CORP_READER, CORP_PASSWORD), None)
        searches = Mock(side_effect=Connection.search)
        patched.setattr(Connection, "search", lambda *args, **options: searches(*args, **options))

        return len(listed_members(target, [f"g{number}" for number in range(5)])), searches.call_count


@pytest.mark.acceptance
def test_searches_do_not_grow_with_the_directory(tmp_path, monkeypatch):
    assert sample(tmp_path / "few", 20, monkeypatch) == sample(tmp_path / "many", 2000, monkeypatch) == (30, 34)
