"""Every server setting in a fixture, image or example has its reason in the tests' README."""

import inspect
import re
from fnmatch import fnmatchcase
from pathlib import Path

import pytest
from tests.real import clusters, directory, rabbitmq
from tests.real.postgres import Postgres

from moorage.demo.servers import ceph, slapd

ROOT = Path(__file__).parents[2]


def read(*patterns):
    return "\n".join(path.read_text() for pattern in patterns for path in ROOT.glob(pattern))


def assigned(text):
    """Return the names in the lines of the form `name = value`."""
    return set(re.findall(r"^(\w[^=\n]*?) *=", text, re.MULTILINE))


def mariadb_settings():
    """Return the options of the servers, whose names may have dashes or underscores. Those of clients do not count."""
    launchers = read("tests/real/mariadb.py", "tests/real/replication.py", "src/moorage/app/images/mariadb/image.toml")
    lines = [line for line in launchers.splitlines() if not re.search("CLIENT|run_client|--version|-upgrade ", line)]
    options = re.findall(r"--(\w[\w-]*)", "\n".join(lines))

    in_files = re.findall(r"^\w[\w-]*", read("examples/**/*.cnf"), re.MULTILINE)
    for_galera = re.findall(r'(?:"|\\n)(\w+) = ', inspect.getsource(clusters.Galera.configure))
    return {name.replace("-", "_") for name in (*options, *in_files, *for_galera)}


def postgresql_settings():
    return set(Postgres(Path(), 0).settings)


def memcached_settings():
    """Find the options in every line that starts memcached, or adds to its arguments."""
    sources = read("tests/*/**/*.py", "bench/**/*.py", "demos/**/*.py")
    lines = re.findall(r'^.*(?:"memcached|memcached \+=).*$', sources, re.MULTILINE)
    return set(re.findall(r'"--?(\w[\w-]*)', "\n".join(lines)))


def rabbitmq_settings():
    launchers = read("tests/real/rabbitmq.py", "tests/real/clusters.py", "src/moorage/app/images/rabbitmq*/image.toml")
    erlang_flags = " ".join(re.findall(r'ERL(?:ANG)?_FLAGS\W+"(\+.*)"', launchers))

    return {
        *assigned(rabbitmq.CONF + read("examples/**/rabbitmq.conf")),
        *re.findall(r"(?<!\S)[+-]\w+", erlang_flags),
        *re.findall(r'"enable_feature_flag",.* "(\w+)"', launchers),
    }


def openldap_settings():
    """Return the directives. An access rule, a module or an overlay counts together with its arguments."""
    sample = read("src/moorage/app/starters/sample-directory.yaml.in").split("slapd.conf: |")[1]
    text = slapd.CONF.replace("{settings}", directory.TLS) + sample.split("directory.ldif: |")[0]

    lines = [line.split() for line in text.splitlines() if line.strip()]
    return {" ".join(words) if words[0] in ("access", "moduleload", "overlay") else words[0] for words in lines}


def ceph_settings():
    return assigned(ceph.CONF + read("tools/testbeds/kolla/host/ceph.conf"))


SERVERS = {
    "MariaDB": mariadb_settings,
    "PostgreSQL": postgresql_settings,
    "memcached": memcached_settings,
    "RabbitMQ": rabbitmq_settings,
    "OpenLDAP": openldap_settings,
    "Ceph": ceph_settings,
}


def listed(server):
    section = read("tests/README.md").split("## Server settings")[1].split("\n## ")[0]
    cells = re.findall(rf"^\| {server} \|(.*?)\|", section, re.MULTILINE)
    return set(re.findall(r"`(.+?)`", " ".join(cells)))


def matches(setting, entry):
    """An entry may have wildcards, except that the asterisks of an access rule belong to the rule."""
    return setting == entry if entry.startswith("access ") else fnmatchcase(setting, entry)


@pytest.mark.parametrize("server", SERVERS)
def test_readme_lists_exactly_the_changed_settings(server):
    settings, entries = SERVERS[server](), listed(server)

    unlisted = {setting for setting in settings if not any(matches(setting, entry) for entry in entries)}
    assert not unlisted, "delete these settings, or give their reason under 'Server settings' in tests/README.md"

    unused = {entry for entry in entries if not any(matches(setting, entry) for setting in settings)}
    assert not unused, "nothing sets these any more, so remove them from tests/README.md"
