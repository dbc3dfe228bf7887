"""The choice of an image's apt sources. No test contacts a mirror."""

from unittest.mock import AsyncMock

import pytest

from moorage.app.machine.prerequisites import check_demo
from moorage.core.errors import InputError
from moorage.node.images import sources
from moorage.node.images.sources import KEYRING, MIRROR, SECURITY_MIRROR, AptSource, choose_sources

MAIN = "http://mirror.test/debian/"
SECURITY = "http://security.test/debian-security/"
DISC = AptSource("cdrom://[Debian GNU/Linux 13]/", "trixie", "main")


def host_with(release):
    return [
        AptSource(MAIN, release, "main"),
        AptSource(MAIN, release, "contrib"),
        AptSource(MAIN, f"{release}-updates", "main"),
        AptSource(MAIN, f"{release}-backports", "main"),
        AptSource(SECURITY, f"{release}-security", "main"),
    ]


def test_host_of_the_same_release_gives_its_own_sources():
    own = host_with("bookworm")
    assert choose_sources("bookworm", [*host_with("trixie"), *own], {}) == [f"deb {' '.join(item)}" for item in own]


@pytest.mark.parametrize("release", ["trixie", "stable"])
def test_host_of_another_release_gives_its_mirrors(release):
    assert choose_sources("bookworm", [DISC, *host_with(release)], {}) == [
        f"deb {MAIN} bookworm main",
        f"deb {MAIN} bookworm-updates main",
        f"deb {SECURITY} bookworm-security main",
    ]


@pytest.mark.parametrize(
    ("host", "deb"),
    [([], f"deb [signed-by={KEYRING}]"), ([DISC, AptSource(SECURITY, "trixie-security", "main")], "deb")],
)
def test_host_without_a_mirror_gets_the_default(host, deb):
    assert choose_sources("bookworm", host, {}) == [
        f"{deb} http://deb.debian.org/debian bookworm main",
        f"{deb} http://deb.debian.org/debian bookworm-updates main",
        f"{deb} http://deb.debian.org/debian-security bookworm-security main",
    ]


@pytest.mark.parametrize(
    ("variables", "security"),
    [({}, "https://own.test/debian-security"), ({SECURITY_MIRROR: "https://own.test/fixes"}, "https://own.test/fixes")],
)
def test_named_mirror_replaces_the_hosts(variables, security):
    assert choose_sources("bookworm", host_with("bookworm"), {MIRROR: "https://own.test/debian/", **variables}) == [
        "deb https://own.test/debian bookworm main",
        "deb https://own.test/debian bookworm-updates main",
        f"deb {security} bookworm-security main",
    ]


def test_named_security_mirror_works_alone():
    lines = choose_sources("bookworm", host_with("trixie"), {SECURITY_MIRROR: "https://own.test/fixes"})
    assert lines == [
        f"deb {MAIN} bookworm main",
        f"deb {MAIN} bookworm-updates main",
        "deb https://own.test/fixes bookworm-security main",
    ]


@pytest.mark.parametrize("name", [MIRROR, SECURITY_MIRROR])
@pytest.mark.parametrize("url", ["own.test", "http://own.test sid", "http://own.test\n", "http://me:secret@own.test"])
def test_bad_mirror_is_refused_without_repeating_it(name, url):
    with pytest.raises(InputError) as raised:
        choose_sources("bookworm", host_with("bookworm"), {name: url})
    assert raised.value.what == name
    assert "own.test" not in str(raised.value)


def test_doctor_asks_for_debians_keys_on_another_distribution(tmp_path, monkeypatch):
    monkeypatch.delenv("MOORAGE_CACHE", raising=False)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(sources, "_host_sources", AsyncMock(return_value=[]))
    monkeypatch.setattr(sources, "KEYRING", tmp_path / "missing")
    [check] = [check for check in check_demo("ldap") if check.name == "apt sources"]
    assert (check.ok, check.package) == (False, "debian-archive-keyring")


@pytest.mark.e2e
@pytest.mark.parametrize("lines", [[], ['Acquire::Check-Valid-Until "false";']])
async def test_only_the_hosts_own_date_checks_are_relaxed(lines, tmp_path, monkeypatch):
    others = ['Dir::Etc::Parts "/dev/null";', 'Dir::Etc::Main "/dev/null";', 'APT::Get::AllowUnauthenticated "true";']
    (tmp_path / "apt.conf").write_text("\n".join([*others, *lines]))
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))
    assert await sources.host_apt_options() == lines
