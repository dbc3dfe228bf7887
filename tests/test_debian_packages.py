"""Each make target asks for its own Debian packages, and installing them enables and starts nothing."""

import fcntl
import os
import subprocess
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

ROOT = Path(__file__).parents[1]
PODS = {"bubblewrap", "mmdebstrap"}
POLICY = "#!/bin/sh\nexit 0\n"
PROGRAMS = {
    "id": "echo 0",
    "dpkg-query": """
        if [ "$1" = --show ]; then cat "$DPKG_ROOT/status"; exit; fi
        for name in "${@:2}"; do printf '%s\\n' "/lib/systemd/system/$name.service" "/etc/init.d/$name"; done
    """,
    "update-rc.d": 'mv "$DPKG_ROOT"/etc/rc2.d/{S,K}01"$1"',
    # Like maintainer scripts, it enables each service and starts it if the policy allows. It also upgrades `own`.
    "apt-get": """
        [ "$1" = install ] || exit 0
        cd "$DPKG_ROOT"
        echo "$@" >>apt.log
        echo "installed server" >>status
        ln -s /lib/systemd/system/server.service /lib/systemd/system/own.timer etc/systemd/system/boot.wants/
        ln -s ../init.d/server etc/rc2.d/S01server
        if [ ! -e usr/sbin/policy-rc.d ] || usr/sbin/policy-rc.d server start; then touch started; fi
        exit "$APT_STATUS"
    """,
}


def requested(*arguments):
    environment = {"PATH": os.environ["PATH"]}
    plan = subprocess.check_output(["make", "--dry-run", *arguments], cwd=ROOT, env=environment, text=True)
    lines = [line.split() for line in plan.splitlines()]
    return {name for words in lines if words[:1] == ["tools/debian-packages"] for name in words[1:]}


@pytest.mark.parametrize(
    ("target", "packages"),
    [
        ("demo", {*PODS, "slapd"}),
        ("demo DEMO=cinder", {*PODS, "ceph-common", "ceph-mgr", "ceph-mon", "ceph-osd"}),
        ("demo DEMO=teams", {*PODS, "slapd", "ceph-common", "ceph-mgr", "ceph-mon", "ceph-osd"}),
        ("demo DEMO=cinder CEPH=20", PODS),
        ("demo DEMO=delegation", PODS),
        ("demo DEMO=glance", PODS),
        ("demo DEMO=horizon", {*PODS, "slapd", "chromium"}),
        ("demo DEMO=federation JAVA=", {*PODS, "apache2-bin", "chromium"}),
        ("demo DEMO=pocketid", set()),
        ("cluster LDAP=1", {"mmdebstrap", "slapd"}),
        ("check test docs", set()),
    ],
)
def test_target_requests_only_its_packages(target, packages):
    assert requested(*target.split()) == packages


@pytest.fixture
def system(tmp_path):
    """A root directory with one enabled service, and fake package tools."""
    for name in ("bin", "usr/sbin", "etc/rc2.d", "etc/systemd/system/boot.wants"):
        (tmp_path / name).mkdir(parents=True)
    for name, script in PROGRAMS.items():
        (tmp_path / "bin" / name).write_text(f"#!/bin/bash\n{script}\n")
        (tmp_path / "bin" / name).chmod(0o755)
    (tmp_path / "status").write_text("installed own\n")
    (tmp_path / "etc/systemd/system/boot.wants/own.service").symlink_to("/lib/systemd/system/own.service")
    (tmp_path / "etc/rc2.d/S01own").symlink_to("../init.d/own")
    return tmp_path


def start(system, *names, apt_status=0, **options):
    environment = {"PATH": f"{system}/bin:/usr/bin:/bin", "DPKG_ROOT": str(system), "APT_STATUS": str(apt_status)}
    return subprocess.Popen([ROOT / "tools/debian-packages", *names], env=environment, **options)


def install(system, *names, apt_status=0):
    return start(system, *names, apt_status=apt_status).wait()


@pytest.mark.parametrize("name", ["var/lib/apt/lists/lock", "var/lib/dpkg/lock-frontend"])
def test_installation_waits_for_another_apt(system, name):
    (system / name).parent.mkdir(parents=True)
    with (system / name).open("w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        process = start(system, "server", stdout=subprocess.PIPE, text=True)

        assert any(name in line for line in process.stdout)
        assert list((system / "usr/sbin").iterdir()) == []

    process.communicate()
    assert (process.returncode, (system / "apt.log").exists()) == (0, True)


@pytest.mark.parametrize("apt_status", [0, 100])
def test_only_new_services_are_disabled(system, apt_status):
    assert install(system, "own", "server", apt_status=apt_status) == apt_status
    links = {path.name for path in (system / "etc").rglob("*") if path.is_symlink()}
    assert links == {"own.service", "own.timer", "S01own", "K01server"}
    assert not (system / "started").exists()
    assert list((system / "usr/sbin").iterdir()) == []


def test_permissive_policy_is_suspended_and_restored(system):
    policy = system / "usr/sbin/policy-rc.d"
    policy.write_text(POLICY)
    policy.chmod(0o755)
    assert install(system, "server") == 0
    assert not (system / "started").exists()
    assert policy.read_text() == POLICY


def test_installed_packages_are_left_alone(system):
    for names in ([], ["own"], ["own", "server"], ["server"]):
        assert install(system, *names) == 0
    (call,) = (system / "apt.log").read_text().splitlines()
    assert "own" not in call.split()
    assert "APT::Get::Upgrade-By-Source-Package=false" in call
