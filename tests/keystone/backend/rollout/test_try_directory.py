"""The trial's script, with the drivers of the oldest and newest Keystone, on a directory above its size limit."""

import json
import os
import subprocess

import pytest
from tests.delegation.releases.hosts import RELEASES
from tests.real.directory import CORP, CORP_DOMAIN_CONF, corp
from tests.real.keystone import image, prepare, sandbox
from tests.real.ports import free_port

from moorage.openstack.trial.job import script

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
"""
EMULATION = "user_enabled_emulation = true\nuser_enabled_emulation_dn = "


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    with corp(tmp_path_factory.mktemp("ldap"), users=2000, more_ldif=GROUP) as running:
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
    prepare(tmp_path, "")
    (tmp_path / "state/domain.conf").write_text(f"{CORP_DOMAIN_CONF}{options}\n".format(**urls))
    (tmp_path / "state/sought.json").write_text(json.dumps({"groups": groups, "likelyEnabled": ""}))
    (tmp_path / "state/ca.pem").write_bytes(directory.authority.pem)

    packages = RELEASES[0].keystone_packages() if release == 25 else None
    command = [*sandbox(image(packages), tmp_path, packages), *script("try_directory.py")]
    result = subprocess.run(command, capture_output=True, text=True, timeout=40, check=False)

    assert result.returncode == code, result.stderr
    assert result.stderr.splitlines()[-1].startswith("Keystone ")
