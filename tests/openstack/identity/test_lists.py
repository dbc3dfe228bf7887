"""Lists read from a real Keystone are complete, or fail; they are never silently partial."""

import contextlib
import sqlite3
import uuid
from datetime import UTC, datetime

import pytest
from tests.real.keystone import PASSWORD, keystone

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.openstack.identity.errors import IncompleteList

pytestmark = pytest.mark.e2e

INSERT = {
    "project": "INSERT INTO project (id, name, extra, enabled, domain_id, parent_id, is_domain)"
    " VALUES (?, ?, '{}', 1, 'default', 'default', 0)",
    "group": "INSERT INTO \"group\" (id, name, extra, domain_id) VALUES (?, ?, '{}', 'default')",
    "role": "INSERT INTO role (id, name, extra, domain_id) VALUES (?, ?, '{}', '<<null>>')",
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with keystone(tmp_path_factory.mktemp("keystone"), conf="[role]\nlist_limit = 3\n") as running:
        yield running


@pytest.fixture
async def client(server):
    async with Calls() as http:
        yield Identity(http, Login(server.url, "admin", SecretText(PASSWORD)), Tokens(lambda: datetime.now(UTC)))


@contextlib.contextmanager
def rows(server, table, count):
    """Write rows straight into the database: creating them through the API takes minutes."""
    ids = {f"bulk-{number}": uuid.uuid4().hex for number in range(count)}
    with contextlib.closing(sqlite3.connect(server.folder / "state" / "keystone.db")) as database:
        with database:
            database.executemany(INSERT[table], [(id, name) for name, id in ids.items()])
        try:
            yield ids
        finally:
            with database:
                database.execute(f"DELETE FROM \"{table}\" WHERE name LIKE 'bulk-%'")


async def test_more_than_a_thousand_projects_are_listed(server, client):
    with rows(server, "project", 1050) as expected:
        assert (await client.access.projects("default")).items() >= expected.items()


@pytest.mark.parametrize("count", [1000, 1050])
async def test_all_groups_are_listed(server, client, count):
    with rows(server, "group", count) as expected:
        assert await client.access.groups("default") == expected


async def test_roles_are_listed_despite_list_limit(server, client):
    with rows(server, "role", 10) as expected:
        assert (await client.access.roles()).items() >= expected.items()
    assert client.calls["GET"] == 2


async def test_roles_that_cannot_be_listed_are_found_by_name(server, client):
    with rows(server, "role", 1050) as expected:
        with pytest.raises(IncompleteList, match="list_limit"):
            await client.access.roles()
        assert await client.access.roles({"bulk-999", "absent"}) == {"bulk-999": expected["bulk-999"]}


async def test_more_than_a_thousand_federated_users_are_listed(server, client):
    provider = "/OS-FEDERATION/identity_providers/uni"
    rules = [{"remote": [{"type": "sub"}], "local": [{"user": {"name": "{0}"}}]}]
    await client.call("PUT", provider, body={"identity_provider": {"domain_id": "default"}})
    await client.call("PUT", "/OS-FEDERATION/mappings/uni", body={"mapping": {"rules": rules}})
    await client.call("PUT", f"{provider}/protocols/openid", body={"protocol": {"mapping_id": "uni"}})

    ids = [(uuid.uuid4().hex,) for _ in range(1050)]
    with contextlib.closing(sqlite3.connect(server.folder / "state" / "keystone.db")) as database, database:
        database.executemany("INSERT INTO user (id, extra, enabled, domain_id) VALUES (?, '{}', 1, 'default')", ids)
        database.execute(
            "INSERT INTO federated_user (user_id, idp_id, protocol_id, unique_id, display_name)"
            " SELECT id, 'uni', 'openid', id, id FROM user WHERE id NOT IN (SELECT user_id FROM local_user)"
        )

    listed = await client.pages("/users", "users", {"idp_id": "uni", "domain_id": "default"})
    assert {(user["id"],) for user in listed} == set(ids)
