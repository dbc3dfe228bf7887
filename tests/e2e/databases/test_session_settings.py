"""The statement that starts each session of Keystone and Cinder, on MariaDB servers with default settings."""

import subprocess

import pytest
from tests.real.database import NAME, USER
from tests.real.mariadb import CLIENT, RELEASE_11_8, mariadb

from moorage.keystone.types.service import PROFILE
from moorage.openstack.database.sessions import init_command

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]
NEW_TABLE = "CREATE TABLE tag (id varchar(64), FOREIGN KEY (id) REFERENCES project (id)) CHARSET utf8"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with mariadb(tmp_path_factory.mktemp("mariadb"), suite=RELEASE_11_8) as served:
        yield served


def as_service(server, text, *, configured=True):
    """Run statements with the service's account, which has no global privilege."""
    argv = [CLIENT, "--no-defaults", f"--socket={server.socket}", f"--user={USER}", "-BN", NAME]
    if configured:
        argv.append(f"--init-command={init_command(PROFILE)}")

    done = subprocess.run(argv, input=text, env={"MYSQL_PWD": server.password}, capture_output=True, text=True)
    return done.stdout.strip() or done.stderr


def test_sessions_skip_snapshot_isolation_and_wait_for_galera(server):
    query = "SELECT @@innodb_snapshot_isolation, @@wsrep_sync_wait"

    assert as_service(server, query, configured=False) == "1\t0"
    assert as_service(server, query) == "0\t1"


@pytest.mark.parametrize(
    ("collation", "works_by_default"), [("utf8mb3_general_ci", False), ("utf8mb3_uca1400_ai_ci", True)]
)
def test_a_new_table_can_refer_to_those_of_any_release(server, collation, works_by_default):
    """MariaDB 10.11 creates tables with the first collation, and 11.8 with the second."""
    schema = f"DROP TABLE IF EXISTS tag, project; CREATE TABLE project (id varchar(64) PRIMARY KEY) COLLATE {collation}"
    migration = f"{NEW_TABLE}; SELECT 'migrated'"

    as_service(server, schema)
    assert (as_service(server, migration, configured=False) == "migrated") == works_by_default

    as_service(server, schema)
    assert as_service(server, migration) == "migrated"


def test_a_server_without_some_variables_takes_the_others(tmp_path):
    with mariadb(tmp_path) as older:
        assert "Unknown system variable" in as_service(older, "SELECT @@character_set_collations", configured=False)
        assert as_service(older, "SELECT @@wsrep_sync_wait") == "1"
