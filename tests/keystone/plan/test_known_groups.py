"""A real directory confirms the recorded IDs of many groups, so that Keystone looks up only some of them."""

from dataclasses import replace

import pytest
from ldap3 import MODIFY_REPLACE
from tests.keystone.external.stub_cloud import BIND_PASSWORD
from tests.keystone.plan.clouds import prerequisites, with_roles
from tests.real.directory import CORP, CORP_READER, corp

from moorage.apiserver.patch import merge_patch
from moorage.core.secret import SecretText
from moorage.keystone.backend.clients.ldap import known_groups
from moorage.keystone.backend.clients.ldap.connection import bound
from moorage.keystone.backend.clients.ldap.known_groups import NAMES_PER_SEARCH
from moorage.keystone.backend.reconcile.ldap.caches import RECHECKS_PER_RECONCILE

pytestmark = pytest.mark.e2e

TREE = f"ou=empty,{CORP}"
NAMES = [f"g{number:03}" for number in range(RECHECKS_PER_RECONCILE + NAMES_PER_SEARCH + 1)]
LAST = NAMES[-1]


def attributes(id, name):
    return {"objectClass": "groupOfNames", "cn": id, "ou": name, "member": f"uid=u0,ou=people,{CORP}"}


class Site:
    """The stub Keystone finds the same groups as the directory has. A group's ID is its `cn`, and its name its `ou`."""

    def __init__(self, env, directory, connection, domain_config):
        self.env = env
        self.directory = directory
        self.connection = connection
        self.domain_config = domain_config

        if domain_config == "Files":
            env.cloud.from_database = False
            env.cloud.files["corp"] = {"url": directory.url, "password": BIND_PASSWORD, "user_tree_dn": CORP}

        connection.modify(CORP_READER, {"userPassword": [(MODIFY_REPLACE, [BIND_PASSWORD])]})
        for name in NAMES:
            self.add(f"id-{name}", name)

    def add(self, id, name):
        self.connection.add(f"cn={id},{TREE}", attributes=attributes(id, name))
        self.env.cloud.directory_groups[id] = name

    def delete(self, id):
        self.connection.delete(f"cn={id},{TREE}")
        del self.env.cloud.directory_groups[id]

    def manifests(self, **other_roles):
        keystone, bind, _ = prerequisites(self.env.auth_url, self.domain_config)
        bind["stringData"]["username"] = CORP_READER
        ldap = {
            "url": self.directory.url,
            "suffix": CORP,
            "users": {"treeDN": f"ou=people,{CORP}", "filter": None},
            "groups": {"treeDN": TREE, "idAttribute": "cn", "nameAttribute": "ou"},
        }
        backend = with_roles(**dict.fromkeys(NAMES, "member") | other_roles)
        return [keystone, bind, merge_patch(backend, {"spec": {"ldap": ldap}})]

    async def plan(self, **other_roles):
        self.env.cloud.accepted.clear()
        return await self.env.plan(self.manifests(**other_roles))

    @property
    def lookups(self):
        return sum(item[1].startswith("/v3/groups") for item in self.env.cloud.accepted)


@pytest.fixture
def domain_config():
    return "API"


@pytest.fixture
async def site(env, tmp_path, domain_config):
    size_limit = f"sizelimit {NAMES_PER_SEARCH}\n"
    with corp(tmp_path / "directory", settings=size_limit) as directory, directory.connection() as connection:
        site = Site(env, directory, connection, domain_config)
        await env.apply(site.manifests())
        assert len(env.cloud.federated.grants) == len(NAMES)
        yield site


async def test_unchanged_plan_asks_keystone_for_few_groups(site):
    report = await site.plan()

    assert (report.changes, report.obstacles) == ([], [])
    assert RECHECKS_PER_RECONCILE <= site.lookups <= 3 * RECHECKS_PER_RECONCILE


async def test_plan_finds_every_change_of_a_group_in_the_directory(site):
    site.add("namesake", LAST.upper())
    assert [item.reason for item in (await site.plan()).obstacles] == ["GroupAmbiguous"]

    site.delete(f"id-{LAST}")
    granted = [change.write.path for change in (await site.plan()).changes if change.write.method == "PUT"]
    assert len(granted) == 1

    site.delete("namesake")
    assert [item.reason for item in (await site.plan()).obstacles] == ["GroupNotFound"]


async def test_only_keystones_lookup_leads_to_a_grant(site):
    del site.env.cloud.directory_groups[f"id-{LAST}"]

    report = await site.plan(**{LAST: "reader"})

    assert [change for change in report.changes if change.write.method == "PUT"] == []


async def test_namesake_beyond_the_size_limit_is_found(site):
    site.add("namesake", NAMES[RECHECKS_PER_RECONCILE].upper())

    assert [item.reason for item in (await site.plan()).obstacles] == ["GroupAmbiguous"]


async def test_keystone_looks_up_every_group_if_it_may_follow_a_referral(site):
    other_tree = f"{site.directory.url}/ou=people,{CORP}"
    referral = {"objectClass": ["referral", "extensibleObject"], "ou": "branch", "ref": other_tree}
    site.connection.add(f"ou=branch,{TREE}", attributes=referral)

    await site.plan()

    assert site.lookups >= len(NAMES)


async def test_keystone_looks_up_every_group_if_the_bind_fails(site, monkeypatch):
    def with_outdated_password(target, url):
        return bound(replace(target, password=SecretText("outdated")), url)

    monkeypatch.setattr(known_groups, "bound", with_outdated_password)

    report = await site.plan()

    assert (report.changes, report.obstacles) == ([], [])
    assert site.lookups >= len(NAMES)


@pytest.mark.parametrize("domain_config", ["Files"])
async def test_keystone_looks_up_every_group_if_it_has_its_own_files(site):
    await site.plan()

    assert site.lookups >= len(NAMES)
