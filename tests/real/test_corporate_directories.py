"""The Samba and 389 launchers stay on loopback, and their accounts are in the states that other tests assume."""

import ipaddress
import re
import subprocess
from collections.abc import Iterator
from urllib.parse import urlsplit

import pytest
from tests.real.corporate import BIND_USER, CorporateDirectory
from tests.real.dirsrv import dirsrv
from tests.real.ports import children
from tests.real.samba import samba

pytestmark = pytest.mark.acceptance


@pytest.fixture(scope="module", params=[samba, dirsrv], ids=["samba", "389"])
def corporate(request, tmp_path_factory) -> Iterator[CorporateDirectory]:
    with request.param(tmp_path_factory.mktemp("directory")) as directory:
        yield directory


def listening_addresses(pid: int) -> set[str]:
    """The TCP and UDP addresses on which the process and its descendants listen."""
    family = [pid]
    for member in family:
        family += children(member)

    table = subprocess.check_output(["ss", "--no-header", "-lntup"], text=True, stderr=subprocess.DEVNULL)
    return {
        line.split()[4]
        for line in table.splitlines()
        if any(int(owner) in family for owner in re.findall(r"pid=(\d+)", line))
    }


def test_listens_only_on_its_loopback_address(corporate):
    addresses = listening_addresses(corporate.process.pid)

    assert {f"{corporate.host}:{corporate.port}", f"{corporate.host}:{corporate.tls_port}"} <= addresses
    assert {address.rpartition(":")[0] for address in addresses} == {corporate.host}
    assert ipaddress.ip_address(corporate.host).is_loopback


def test_referrals_name_only_the_server_itself(corporate):
    with corporate.connection(corporate.bind_dn, corporate.bind_password) as connection:
        connection.search(corporate.base_dn, "(cn=cloud)")
        referrals = [uri for item in connection.response for uri in item.get("uri", [])]

    assert {urlsplit(uri).hostname for uri in referrals} <= {corporate.host}
    assert bool(referrals) == (corporate.name_attribute == "sAMAccountName")


@pytest.mark.parametrize("name", [BIND_USER, "plain", "nested", "branch", "ungrouped", "comma", "prüfer"])
def test_working_account_binds(corporate, name):
    assert corporate.accepts(name)


@pytest.mark.parametrize("name", ["disabled", "locked", "expired"])
def test_blocked_account_is_refused(corporate, name):
    assert not corporate.accepts(name)


def test_member_of_lists_the_group(corporate):
    assert [dn.lower() for dn in corporate.read("comma", "memberOf")] == [corporate.group_dn("cloud").lower()]


def test_account_is_disabled_locked_and_restored(corporate):
    corporate.add_user("changing")

    corporate.disable("changing")
    assert not corporate.accepts("changing")
    corporate.enable("changing")
    assert corporate.accepts("changing")

    assert not corporate.accepts("changing", "wrong")
    assert corporate.failed_binds("changing") == 1

    corporate.lock("changing")
    assert not corporate.accepts("changing")
    corporate.unlock("changing")
    corporate.set_password("changing", "Another-password-2")
    assert corporate.accepts("changing", "Another-password-2")


def test_restart_keeps_the_data(corporate):
    corporate.stop()
    corporate.start()

    assert corporate.accepts("plain")
