"""The trial's script, with the drivers of the oldest and newest Keystone, on a directory above its size limit."""

import json
import os
import re
import subprocess
from contextlib import ExitStack
from dataclasses import replace

import pytest
from tests.delegation.releases.hosts import RELEASES
from tests.keystone.backend.ldap_edits import BIND, ldap_spec, options_edit
from tests.keystone.backend.probe_targets import silent_server
from tests.real.directory import CORP, CORP_DOMAIN_CONF, corp
from tests.real.keystone import image, prepare, sandbox
from tests.real.ports import free_port
from tests.real.relay import Relay

from moorage.keystone.backend.clients.ldap.estimate import estimate
from moorage.keystone.backend.clients.ldap.target import target_of
from moorage.keystone.backend.rollout.ldap_trial import script_files
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit
from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED
from moorage.keystone.service.rules.directory_trials import SCRIPTS
from moorage.openstack.scripts.access_change import AccessChange, change_of
from moorage.openstack.trial.job import script
from moorage.render.ini import read_ini

pytestmark = pytest.mark.acceptance
STAFF = f"cn=staff,ou=empty,{CORP}"
GROUP = f"""\
dn: {STAFF}
objectClass: groupOfNames
cn: staff
ou: staff
description: u1999
member: uid=deleted,ou=people,{CORP}
member: uid=u1998,ou=people,{CORP}
member: uid=u1999,ou=people,{CORP}

dn: ou=branch,ou=people,{CORP}
objectClass: organizationalUnit
ou: branch

dn: uid=late(1),ou=branch,ou=people,{CORP}
objectClass: inetOrgPerson
uid: late(1)
cn: x
sn: x
title: TRUE
"""
SEARCH_REQUEST = re.compile(rb"\x30.{1,5}\x02(\x01.|\x02..)\x63", re.DOTALL)
EMULATION = "user_enabled_emulation = true\nuser_enabled_emulation_dn = "


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    people = "".join(
        f"dn: uid=u{number},ou=people,{CORP}\nobjectClass: inetOrgPerson\nuid: u{number}\ncn: x\nsn: s{number}\n\n"
        for number in range(2000)
    )
    with corp(tmp_path_factory.mktemp("ldap"), users=0, more_ldif=people + GROUP) as running:
        yield running


@pytest.mark.parametrize("release", [30, 25])
@pytest.mark.parametrize(
    ("options", "groups", "code"),
    [
        ("", [], 0),
        ("use_pool = false\npage_size = 10", [], 0),
        ("url = {tls}\ntls_cacertfile = /etc/keystone/domains/corp-ca.pem", ["absent", "staff"], 0),
        ("url = {closed},{url}\npool_size = 1", [], 0),
        (EMULATION + STAFF, [], 0),
        (EMULATION + STAFF.replace("staff", "staf"), [], 1),
        ("user_filter = (!(uid=u1998))", ["staff"], 0),
        ("user_filter = (uid=u1)", ["staff"], os.EX_NOUSER),
        ("user_filter = (uid=nobody)", ["staff"], 1),
        ("group_members_are_ids = true\ngroup_member_attribute = description", ["staff"], 0),
        ("group_members_are_ids = true", ["staff"], os.EX_NOUSER),
        ("user_enabled_mask = 2", [], 1),
        ("password = typo", [], os.EX_NOPERM),
        ("url = {closed}", [], os.EX_TEMPFAIL),
    ],
)
def test_exit_code(directory, tmp_path, release, options, groups, code):
    urls = {"url": directory.url, "tls": directory.tls_url, "closed": f"ldap://127.0.0.1:{free_port()}"}
    section = read_ini(f"{CORP_DOMAIN_CONF}{options}\n".format(**urls).replace("$$", "$"))["ldap"]
    spec = ldap_spec(groups=[{"name": name} for name in groups])

    result = run_script(tmp_path, OptionsEdit(section, section, spec), release, directory.authority.pem)

    assert result.returncode == code, result.stderr
    assert result.stderr.splitlines()[-1].startswith("Keystone ")


def run_script(folder, edit, release=30, ca=None):
    prepare(folder, "")
    for role, tested in {"new": edit, "served": replace(edit, declared=edit.in_effect)}.items():
        (folder / "state" / role).mkdir()
        for name, content in script_files(tested, ca).items():
            (folder / "state" / role / name).write_bytes(content)

    packages = RELEASES[0].keystone_packages() if release == 25 else None
    command = [*sandbox(image(packages), folder, packages), "env", "-C", "new", *script(*SCRIPTS), "../change.json"]
    return subprocess.run(command, capture_output=True, text=True, timeout=40, check=False)


def change_in_job(folder, edit, release=30):
    result = run_script(folder, edit, release)
    assert (folder / "state/change.json").exists(), result.stderr

    change = AccessChange(**json.loads((folder / "state/change.json").read_text()))
    assert (result.returncode == 1) == change.is_mistake, result.stderr
    return change


def estimated_change(edit):
    return change_of(estimate(target_of(edit.spec.ldap, {}, BIND, None), edit), is_revert=False)


def edit_at(url, before, after):
    common = {"url": url, "group_tree_dn": f"ou=empty,{CORP}", "groups": [{"name": "staff"}]}
    return options_edit(common | before, common | after)


SUB = {"query_scope": "sub"}
ENABLED_GROUP = {"user_enabled_emulation": "true", "user_enabled_emulation_dn": STAFF}
BY_ID = {"group_members_are_ids": "true", "group_member_attribute": "description"}
EDITS = {
    "another mail attribute": ({}, {"user_mail_attribute": "title"}, "", False),
    "a lost name attribute": ({}, {"user_name_attribute": None}, "26 of 26", True),
    "its stated default": ({}, {"user_name_attribute": "sn"}, "26 of 26", False),
    "a lost scope, with one late user in a branch": (SUB, {}, "'late(1)'", True),
    "a narrower filter": ({}, {"user_filter": "(!(uid=u1999))"}, "1 of 26", False),
    "a filter that also excludes the branch": (SUB, {"user_filter": "(uid=u*)"}, "'late(1)'", False),
    "a lost filter, with one outsider": ({"user_filter": "(!(uid=u1000))"}, {}, "gain a login ('u1000')", True),
    "a lost lock flag": (SUB | {"user_enabled_attribute": "title"} | EVERYONE_ENABLED, SUB, "'late(1)'", True),
    "a wider scope": ({}, SUB, "gain a login ('late(1)')", False),
    "a hidden group": ({}, {"group_filter": "(cn=other)"}, "'staff'", True),
    "fewer members": ({}, BY_ID, "'u1998'", False),
    "a group of enabled users": ({}, ENABLED_GROUP, "24 of 26", False),
    "a lock flag": (SUB, SUB | {"user_enabled_attribute": "title"} | EVERYONE_ENABLED, "'late(1)'", False),
}


@pytest.mark.parametrize("release", [30, 25])
@pytest.mark.parametrize(("before", "after", "named", "is_mistake"), EDITS.values(), ids=EDITS)
def test_driver_and_estimate_find_the_same_change(directory, tmp_path, release, before, after, named, is_mistake):
    edit = edit_at(directory.url, before, after)

    change = change_in_job(tmp_path, edit, release)

    assert (named in change.summary, bool(change.summary), change.is_mistake) == (True, bool(named), is_mistake), change
    assert estimated_change(edit) == change


def test_people_are_sampled_at_the_served_address(directory, tmp_path):
    with corp(tmp_path / "replica", users=1999, more_ldif=GROUP) as stale:
        change = change_in_job(tmp_path, edit_at(directory.url, {}, {"url": stale.url}))

    assert ("'u1999'" in change.summary, change.is_mistake) == (True, False)


def test_served_address_that_hangs_holds_nothing(directory, tmp_path):
    with silent_server() as silent:
        assert change_in_job(tmp_path, edit_at(directory.url, {"url": silent}, {})) == AccessChange()


def test_requests_do_not_grow_with_the_directory(tmp_path):
    def searches(users):
        folder = tmp_path / str(users)
        members = "".join(f"member: uid=u{number},ou=people,{CORP}\n" for number in range(users // 10))
        group = f"dn: {STAFF}\nobjectClass: groupOfNames\ncn: staff\nou: staff\n{members}"

        with corp(folder / "ldap", users=users, more_ldif=group) as running, ExitStack() as stack:
            sent = []
            relay = Relay((running.host, running.port), new_filter=lambda: lambda data: not sent.append(data)).start()
            stack.callback(relay.stop)

            edit = edit_at(f"ldap://{relay.address}", {}, {"user_filter": "(!(uid=u0))"})
            assert "'u0'" in change_in_job(folder, edit).summary
            assert "'u0'" in estimated_change(edit).summary
            return sum(1 for data in sent if SEARCH_REQUEST.match(data))

    assert 0 < searches(100_000) <= searches(1000)
