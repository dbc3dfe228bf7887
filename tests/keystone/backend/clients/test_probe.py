"""The LDAP probe against a real slapd, and its cache."""

import asyncio
import socket
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest.mock import AsyncMock, Mock, patch

import pytest
from tests.keystone.backend.manifests import with_field
from tests.keystone.backend.probe_targets import DUMMY_TARGET, silent_server, target
from tests.keystone.service import given
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, Directory, corp
from tests.real.ports import free_port

from moorage.core.health import PROBE_AT
from moorage.core.secret import SecretText
from moorage.keystone.backend.clients.ldap import probe as directory
from moorage.keystone.backend.clients.ldap.probe import probe, refused
from moorage.keystone.backend.clients.ldap.result import ProbeResult as Found
from moorage.keystone.backend.clients.ldap.target import Target, target_of
from moorage.keystone.backend.rollout import ldap_probing
from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED
from moorage.keystone.backend_settings.ldap.variant import BindCredentials
from moorage.keystone.types.backend import KIND
from moorage.runtime.context import ReconcileContext

NOON = datetime(2026, 11, 30, 12, tzinfo=UTC)
GOOD = Found("True", "DirectoryAnswers", "fine")
BAD = Found("False", "BindFailed", "no")


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Directory]:
    """One directory for all tests of this file."""
    with corp(tmp_path_factory.mktemp("slapd")) as running:
        yield running


@pytest.mark.e2e
@pytest.mark.case("K20")
def test_working_directory_reports_its_users(served: Directory) -> None:
    """Covers plain LDAP, STARTTLS, LDAPS, and a name that only Keystone's network resolves."""
    expected = Found("True", "DirectoryAnswers", f"bind works and 3 users were found below ou=people,{CORP}")
    assert probe(target(served)) == expected
    assert probe(target(served, start_tls=True)) == expected
    assert probe(target(served, urls=(f"ldaps://127.0.0.1:{served.tls_port}",))) == expected
    named = {"urls": (f"ldaps://directory.test:{served.tls_port}",), "addresses": (("directory.test", "127.0.0.1"),)}
    assert probe(target(served, **named)) == expected


@pytest.mark.e2e
@pytest.mark.parametrize("start_tls", [False, True])
@pytest.mark.parametrize("host", ["localhost", "LocalHost", "127.0.0.1"])
def test_probe_agrees_with_libldap_on_loopback_names(served: Directory, host: str, start_tls: bool) -> None:
    url = f"ldap://{host}:{served.port}" if start_tls else f"ldaps://{host}:{served.tls_port}"
    argv = ["/usr/bin/ldapwhoami", "-x", "-H", url, *(["-ZZ"] if start_tls else [])]
    libldap = subprocess.run(argv, env={"LDAPTLS_CACERT": str(served.folder / "ca.crt")}, check=False)
    found = probe(target(served, urls=(url,), start_tls=start_tls))
    assert found.reason == ("TLSFailed" if libldap.returncode else "DirectoryAnswers")
    assert probe(target(served, urls=(url,), start_tls=start_tls, verify=False)).status == "True"


@pytest.mark.e2e
@pytest.mark.parametrize(
    ("changes", "reason", "fragment"),
    [
        ({"password": SecretText("wrong")}, "BindFailed", "invalidCredentials"),
        ({"base": f"ou=nowhere,{CORP}"}, "BaseDNNotFound", "ou=nowhere"),
        ({"query": "(((broken"}, "SearchFailed", ""),
        ({"start_tls": True, "ca": None}, "TLSFailed", ""),
    ],
)
def test_each_failing_stage_has_its_own_reason(
    served: Directory, changes: dict[str, object], reason: str, fragment: str
) -> None:
    found = probe(target(served, **changes))
    assert (found.status, found.reason) == ("False", reason)
    assert fragment in found.message
    assert CORP_PASSWORD not in found.message


@pytest.mark.e2e
def test_unknown_ca_fails_unless_verification_is_off(served: Directory) -> None:
    url = (f"ldaps://127.0.0.1:{served.tls_port}",)
    assert probe(target(served, urls=url, ca=None)).reason == "TLSFailed"
    assert probe(target(served, urls=url, ca=None, verify=False)).reason == "DirectoryAnswers"


@pytest.mark.e2e
def test_unreachable_address_is_reported_or_skipped(served: Directory) -> None:
    """Like Keystone, the probe uses the first address that responds."""
    dead = f"ldap://127.0.0.1:{free_port()}"
    found = probe(target(served, urls=(dead,)))
    assert found.reason == "AddressUnreachable"
    assert dead in found.message
    assert "Connection refused" in found.message
    for urls in ((dead, served.url), (served.url, dead, served.tls_url)):
        found = probe(target(served, urls=urls))
        assert (found.reason, found.may_hang) == ("DirectoryAnswers", False)
        assert all(f"{url}: " in found.message for url in urls)
    assert found.message.endswith(f"{served.tls_url}: responds")


@pytest.mark.e2e
@pytest.mark.parametrize(("scheme", "start_tls"), [("ldaps", False), ("ldap", False), ("ldap", True)])
def test_silent_address_is_reported_in_any_position(served, monkeypatch, scheme, start_tls) -> None:
    monkeypatch.setattr("moorage.keystone.backend.clients.ldap.connection.RESPONSE_TIMEOUT", 1)
    with silent_server(scheme) as silent:
        first = probe(target(served, urls=(silent, served.url), start_tls=start_tls))
        standby = probe(target(served, urls=(served.url, silent), start_tls=start_tls))

    assert (first.status, first.silent, first.may_hang) == ("False", (silent,), True)
    assert (standby.status, standby.silent, standby.may_hang) == ("True", (silent,), False)
    assert silent in first.message
    assert silent in standby.message


@pytest.mark.e2e
def test_message_counts_zero_and_one_user(served: Directory) -> None:
    assert "no users" in probe(target(served, base=f"ou=empty,{CORP}")).message
    assert " 1 user was found" in probe(target(served, query="(uid=u1)")).message


@pytest.mark.e2e
def test_user_count_stops_at_ten(tmp_path: Path) -> None:
    """A large directory is not read whole, and the message does not change with each new user."""
    with corp(tmp_path, users=25) as running:
        assert "10 or more users" in probe(target(running)).message


@pytest.mark.e2e
def test_a_referral_is_reported_and_never_followed(tmp_path: Path) -> None:
    with corp(tmp_path) as running, socket.create_server(("127.0.0.1", 0)) as referred:
        running.stop()
        conf = tmp_path / "slapd.conf"
        conf.write_text(f"referral ldap://127.0.0.1:{referred.getsockname()[1]}\n{conf.read_text()}")
        running.start()
        found = probe(target(running, urls=(running.tls_url,), base="ou=people,dc=typo"))
        referred.setblocking(False)
        with pytest.raises(BlockingIOError):
            referred.accept()
    assert (found.status, found.reason) == ("False", "ReferralReturned")
    assert "spec.ldap.users.treeDN" in found.message


@pytest.mark.e2e
@pytest.mark.parametrize("password", ["Geheim²µ", "no\u00a0break", "key\U0001f511"])
def test_passwords_are_sent_without_normalization(served: Directory, password: str) -> None:
    user = f"uid=u2,ou=people,{CORP}"
    served.set_password(user, password)
    assert probe(target(served, user=user, password=SecretText(password))).status == "True"


@pytest.mark.e2e
@pytest.mark.parametrize("base", [f"ou=people, {CORP}", f"ou = people , {CORP}", f"2.5.4.11=people,{CORP}"])
def test_the_server_decides_which_dns_are_valid(served: Directory, base: str) -> None:
    assert "3 users" in probe(target(served, base=base, user=f"cn=svc, {CORP}")).message


@pytest.mark.e2e
@pytest.mark.parametrize("kind", ["users", "groups"])
@pytest.mark.parametrize(("attribute", "listed"), [("displayName", False), ("surname", False), ("SN", True)])
def test_only_entries_with_the_name_attribute_count(served: Directory, kind: str, attribute: str, listed: bool) -> None:
    """Keystone ignores letter case, but does not know that `surname` is an alias of `sn`."""
    tree = {"treeDN": f"ou=people,{CORP}", "objectClass": "inetOrgPerson"}
    obj = with_field("ldap.users", tree)
    obj["spec"]["ldap"] |= {"url": served.url, kind: {**tree, "nameAttribute": attribute}}
    if kind == "groups":
        obj["spec"]["ldap"]["groups"]["memberAttribute"] = "cn"  # these entries have no `member`
    ldap = KIND.parse(obj).spec.ldap
    assert ldap is not None
    found = probe(target_of(ldap, {}, BindCredentials(CORP_READER, CORP_PASSWORD), None))
    assert found.reason == ("DirectoryAnswers" if listed else "NameAttributeMissing")
    assert (f"3 {kind}" if listed else f"spec.ldap.{kind}.nameAttribute") in found.message


@pytest.mark.e2e
def test_an_enabled_attribute_is_detected_and_its_inversion_reported(tmp_path):
    def probed(**extra):
        obj = with_field("ldap.users", {"treeDN": f"ou=people,{CORP}"})
        obj["spec"]["ldap"] |= {"url": running.url, "groups": None}
        return probe(target_of(KIND.parse(obj).spec.ldap, extra, BindCredentials(CORP_READER, CORP_PASSWORD), None))

    with corp(tmp_path) as running:
        assert probed().status == "True"
        running.stop()
        conf = tmp_path / "slapd.conf"
        schema = "attributetype ( 1.3.6.1.4.1.32473.1 NAME 'enabled' SYNTAX 1.3.6.1.4.1.1466.115.121.1.7 )"
        conf.write_text(f"{schema}\n{conf.read_text()}")
        running.start()
        with running.connection() as connection:
            attributes = {"cn": "off", "sn": "off", "enabled": "FALSE"}
            connection.add(f"cn=off,ou=people,{CORP}", ["inetOrgPerson", "extensibleObject"], attributes)
        assert probed().disabled_accounts.attribute == "enabled"
        assert probed(**EVERYONE_ENABLED).reason == "EnabledFlagInverted"
        assert "user_enabled_invert" in probed(**EVERYONE_ENABLED).message
        assert probed(user_enabled_invert="false").status == "True"


def test_target_uses_keystones_filter_and_connection_options() -> None:
    obj = with_field("ldap.users", {"treeDN": "ou=p", "filter": "(a=b)", "objectClass": "person", "idAttribute": "uid"})
    obj["spec"]["ldap"] |= {"url": "ldap://a, ldap://b", "tls": {"caBundleSecretRef": {"name": "corp-ca"}}}
    ldap = KIND.parse(obj).spec.ldap
    assert ldap is not None
    extra = {"use_tls": "True", "tls_req_cert": "never", "query_scope": "sub"}
    found = target_of(ldap, extra, BindCredentials("cn=svc", "s3cret"), None)
    assert found.query == "(&(a=b)(objectClass=person)(uid=*))"
    assert (found.urls, found.start_tls, found.verify, found.subtree) == (("ldap://a", "ldap://b"), True, False, True)
    assert found.ca_secret == "corp-ca"
    assert "s3cret" not in repr(found)
    plain = target_of(ldap, {}, BindCredentials("cn=svc", "s3cret"), None)
    assert (plain.start_tls, plain.verify, plain.subtree) == (False, True, False)


class Probes:
    """The scheduler, with one backend and a stand-in for the directory."""

    def __init__(self, work):
        self.work = work
        self.obj = given.backend({"name": "corp"})
        http = Mock(address=AsyncMock(return_value=""))
        self.ctx = ReconcileContext(None, Mock(get=lambda *_: self.obj), http)

    async def lookup(self, target, now):
        self.ctx.clock = now
        with patch.object(directory, "probe", self.work):
            return await ldap_probing.result_of(self.ctx, KIND.parse(self.obj), ldap_probing.DECLARED, target, "1")


class ScriptedProbe:
    """A probe with scripted results and a fake clock."""

    def __init__(self, *answers: Found) -> None:
        self.results, self.calls, self.time = list(answers), 0, NOON

    def __call__(self, _target: Target) -> Found:
        self.calls += 1
        return self.results[min(self.calls, len(self.results)) - 1]

    def now(self) -> datetime:
        return self.time


@pytest.mark.case("K20", "P1")
async def test_success_is_cached_longer_than_failure() -> None:
    scripted = ScriptedProbe(GOOD, BAD, BAD, GOOD)  # a new outage is confirmed at once
    probes = Probes(scripted)
    for minutes, expected, call_count in ((0, GOOD, 1), (1, GOOD, 1), (2, BAD, 3), (2, BAD, 3), (3, GOOD, 4)):
        scripted.time = NOON + timedelta(minutes=minutes)
        assert await probes.lookup(DUMMY_TARGET, scripted.now) == expected
        assert scripted.calls == call_count


async def test_one_lost_connection_changes_no_result() -> None:
    scripted = ScriptedProbe(GOOD, BAD, GOOD)
    probes = Probes(scripted)
    for minutes in (0, 2):
        scripted.time = NOON + timedelta(minutes=minutes)
        assert await probes.lookup(DUMMY_TARGET, scripted.now) == GOOD


async def test_probe_annotation_bypasses_the_cache() -> None:
    scripted = ScriptedProbe(GOOD, BAD)
    probes = Probes(scripted)
    assert await probes.lookup(DUMMY_TARGET, scripted.now) == GOOD
    probes.obj["metadata"]["annotations"] = {PROBE_AT: "now"}
    assert await probes.lookup(DUMMY_TARGET, scripted.now) == BAD


async def test_changed_settings_bypass_the_cache() -> None:
    scripted = ScriptedProbe(BAD, BAD, GOOD)
    probes = Probes(scripted)
    assert await probes.lookup(DUMMY_TARGET, scripted.now) == BAD
    assert await probes.lookup(replace(DUMMY_TARGET, password=SecretText("b")), scripted.now) == GOOD
    probes.ctx.probes.stop()
    await probes.lookup(replace(DUMMY_TARGET, password=SecretText("b")), scripted.now)
    assert scripted.calls == 4


@pytest.mark.case("K20")
async def test_slow_probe_does_not_block_the_reconcile(monkeypatch: pytest.MonkeyPatch) -> None:
    """A later reconcile reads the result, and only one probe runs."""
    monkeypatch.setattr("moorage.runtime.probes.WAIT_SECONDS", 0.01)
    release, asked = threading.Event(), 0

    def slow(_target: Target) -> Found:
        nonlocal asked
        asked += 1
        release.wait(20)
        return GOOD

    probes = Probes(slow)
    for _ in range(3):
        assert (await probes.lookup(DUMMY_TARGET, lambda: NOON)).reason == "ProbePending"
    release.set()
    async with asyncio.timeout(20):
        while (await probes.lookup(DUMMY_TARGET, lambda: NOON)) != GOOD:
            continue
    assert asked == 1


async def test_unexpected_probe_error_gives_unknown() -> None:

    def broken(_target: Target) -> Found:
        raise RuntimeError("bug")

    found = await Probes(broken).lookup(DUMMY_TARGET, lambda: NOON)
    assert (found.status, found.reason) == ("Unknown", "ProbeNotPossible")
    assert found.message == "the check failed unexpectedly; see Moorage's log on standard error"


def test_a_target_without_address_is_not_probed() -> None:
    assert probe(replace(DUMMY_TARGET, urls=())).status == "Unknown"


async def test_refused_connection_is_detected_without_a_thread() -> None:
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        down = replace(DUMMY_TARGET, urls=(f"ldap://127.0.0.1:{taken.getsockname()[1]}",))
        expected = probe(down)
        assert expected.reason == "AddressUnreachable"
        scripted = ScriptedProbe(GOOD)
        assert await Probes(scripted).lookup(down, scripted.now) == expected
        assert scripted.calls == 0
        taken.listen()
        assert await Probes(scripted).lookup(down, scripted.now) == GOOD


async def test_names_are_not_resolved_on_the_event_loop() -> None:
    """A hanging resolver would block the loop and the exit of the process."""
    assert await refused(DUMMY_TARGET) is None
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        known = replace(DUMMY_TARGET, urls=(f"ldap://x:{taken.getsockname()[1]}",), addresses=(("x", "127.0.0.1"),))
        assert (await refused(known)) == probe(known)


async def test_new_outage_is_probed_again_soon_and_a_long_one_rarely() -> None:
    down = Target(
        ("ldap://directory.test",), False, True, None, "cn=svc", SecretText("pw"), "ou=people", "(uid=*)", False
    )
    work = Mock(return_value=Found("False", "AddressUnreachable", "refused"))
    probes, probed_at = Probes(work), []
    for second in range(170):
        calls, now = work.call_count, NOON + timedelta(seconds=second)
        await probes.lookup(down, lambda now=now: now)
        probed_at += [second] * (work.call_count - calls)
    assert probed_at == [0, 0, 1, 3, 7, 15, 31, 63, 113, 163]


async def test_refused_connection_is_always_probed_again_within_seconds() -> None:
    scripted = ScriptedProbe(GOOD)
    probes = Probes(scripted)
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        target = replace(DUMMY_TARGET, urls=(f"ldap://127.0.0.1:{server.getsockname()[1]}",))
        for seconds in (0, 600):
            scripted.time = NOON + timedelta(seconds=seconds)
            assert (await probes.lookup(target, scripted.now)).reason == "AddressUnreachable"

        server.listen()
        scripted.time += timedelta(seconds=5)
        assert await probes.lookup(target, scripted.now) == GOOD
