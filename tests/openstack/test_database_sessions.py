"""The options for MySQL sessions in the files of Keystone and Cinder. tests/e2e/databases runs them on MariaDB."""

from urllib.parse import parse_qs

import pytest
from tests.cinder.harness import example
from tests.keystone.service import given

from moorage.cinder.service.config import conf as cinder_conf
from moorage.cinder.types import service as cinder_types
from moorage.keystone.service.config import conf as keystone_conf
from moorage.keystone.types import service as keystone_types
from moorage.openstack.database.sessions import RECYCLE_SECONDS, init_command
from moorage.render.ini import read_ini

MYSQL = {"host": "db", "database": "keystone", "secretRef": {"name": "db"}}


def keystone_options(extra_config=None, database=MYSQL):
    keystone = given.keystone({"database": database, "extraConfig": extra_config or {}})
    files = keystone_conf.config_files(keystone, keystone_conf.ConfigInputs())
    return read_ini(files["keystone.conf"].decode())["database"]


def cinder_options(extra_config=None):
    [manifest] = example("cinder/40-cinder.yaml")
    manifest["spec"]["extraConfig"] = extra_config or {}
    files = cinder_conf.config_files(cinder_types.KIND.parse(manifest), None)
    return read_ini(files["cinder.conf"].decode())["database"]


SERVICES = pytest.mark.parametrize(
    ("options", "profile"),
    [(keystone_options, keystone_types.PROFILE), (cinder_options, cinder_types.PROFILE)],
    ids=["keystone", "cinder"],
)


@SERVICES
def test_connections_are_configured_and_soon_replaced(options, profile):
    found = options()

    assert parse_qs(found["connection_parameters"]) == {"init_command": [init_command(profile)]}
    assert int(found["connection_recycle_time"]) == RECYCLE_SECONDS < 60


@SERVICES
@pytest.mark.parametrize("section", ["database", "Database"])
def test_other_parameters_are_kept(options, profile, section):
    found = options({section: {"connection_parameters": "read_timeout=20"}})

    expected = {"read_timeout": ["20"], "init_command": [init_command(profile)]}
    assert parse_qs(found["connection_parameters"]) == expected


@pytest.mark.parametrize("options", [keystone_options, cinder_options])
@pytest.mark.parametrize("declared", ["init_command=DO 1", "init_command="])
def test_a_declared_command_replaces_ours(options, declared):
    assert options({"database": {"connection_parameters": declared}})["connection_parameters"] == declared


@pytest.mark.parametrize("database", [{"embedded": {}}, MYSQL | {"engine": "PostgreSQL"}])
def test_other_engines_get_no_command(database):
    assert "connection_parameters" not in keystone_options(database=database)
