"""A team's file gives only roles that stay in a project, or that the cloud's owner has listed."""

import operator

import pytest
import yaml
from tests.keystone.external.harness import REFERENCE
from tests.keystone.project.harness import MEMBER, entry, manifest

from moorage.app.offline.lint import lint_files
from moorage.keystone.types.external import KIND as EXTERNAL

AUDITOR = ("staff", "auditor", "optics")
WITH_AUDITOR = [entry("staff", "member", "auditor")]


async def test_role_is_given_only_while_the_owner_lists_it(teams):
    teams.keystone.role("auditor")

    await teams.apply(groups=WITH_AUDITOR)
    assert (await teams.reason(), teams.granted()) == ("RoleRefused", {MEMBER})

    await teams.allow_roles("auditor")
    await teams.env.settle()
    assert (await teams.reason(), teams.granted()) == ("AllReady", {MEMBER, AUDITOR})

    await teams.env.edit(ldap={"groups": {"filter": "(!(cn=staff))"}})  # not even a held edit delays the withdrawal
    await teams.allow_roles()
    await teams.env.settle()
    assert teams.granted() == {MEMBER}
    assert await teams.reason() != "AllReady"


@pytest.mark.parametrize("role", ["admin", "superuser"])
async def test_cloud_wide_role_stays_refused_when_it_is_listed(teams, role):
    teams.keystone.implications[teams.keystone.role("superuser")] = [teams.keystone.role("admin")]
    await teams.allow_roles(role)

    await teams.apply(groups=[entry("staff", role)])

    assert (await teams.reason(), teams.granted()) == ("RoleRefused", set())


async def test_unlisted_role_that_exists_stays_until_it_is_removed(teams):
    await teams.apply()
    (member,) = teams.keystone.grants
    teams.keystone.grants.add((*member[:3], teams.keystone.role("auditor")))

    await teams.apply(groups=WITH_AUDITOR)
    await teams.env.settle()
    assert (await teams.reason(), teams.granted()) == ("AllReady", {MEMBER, AUDITOR})

    await teams.apply(groups=[*WITH_AUDITOR, entry("ops", "auditor")])
    assert (await teams.reason(), teams.granted()) == ("RoleRefused", {MEMBER, AUDITOR})

    await teams.apply()
    assert teams.granted() == {MEMBER}


async def test_namesake_of_an_allowed_role_is_refused_in_a_case_sensitive_database(teams):
    teams.keystone.is_same_name = operator.eq
    teams.keystone.role("READER")

    await teams.apply(groups=[entry("staff", "READER")])

    assert (await teams.reason(), teams.granted()) == ("RoleRefused", set())


def folder(path, groups, *allowed):
    """The project comes first, as its file may."""
    spec = {"authURL": "https://cloud.example.org", "adminCredential": {"passwordSecretRef": {"name": "admin"}}}
    spec |= {"projects": {"allowedRoles": list(allowed)}} if allowed else {}
    project = manifest(REFERENCE, groups=groups)
    metadata = project["metadata"] | {"name": REFERENCE["name"]}
    keystone = {"apiVersion": EXTERNAL.resource.api_version, "kind": EXTERNAL.kind, "metadata": metadata, "spec": spec}

    path.write_text(yaml.safe_dump_all([project, keystone]))
    return [str(path)]


def errors(result):
    return {item.path: item.message for item in result.findings if item.severity == "error"}


@pytest.mark.parametrize("upgrade", [False, True])
def test_lint_names_the_line_that_allows_a_role(tmp_path, upgrade):
    refused = errors(lint_files(folder(tmp_path / "a.yaml", WITH_AUDITOR, "creator2"), [], upgrade=upgrade))

    assert list(refused) == ["spec.groups[0].roles[1]"]
    line = refused["spec.groups[0].roles[1]"].split("`")[1]
    allowed = yaml.safe_load(line)["projects"]["allowedRoles"]
    assert allowed == ["creator2", "auditor"]
    assert errors(lint_files(folder(tmp_path / "a.yaml", WITH_AUDITOR, *allowed), [], upgrade=upgrade)) == {}


def test_lint_accepts_a_stored_role_only_for_its_own_group(tmp_path):
    old = folder(tmp_path / "old.yaml", WITH_AUDITOR)
    new = folder(tmp_path / "new.yaml", [entry("ops", "auditor"), *WITH_AUDITOR])

    assert list(errors(lint_files(new, old))) == ["spec.groups[0].roles[0]"]
