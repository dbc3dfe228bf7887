"""A new Keystone on the database of another cloud, on a real MariaDB."""

import re

import aiohttp
import pytest
from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, Cloud, condition, holds
from tests.e2e.databases.support import on_server
from tests.real.database import NAME
from tests.real.mariadb import mariadb

from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
ENDPOINTS = {f"{name}Endpoint": f"http://127.0.0.1:9/{name}/v3" for name in ("public", "internal", "admin")}
OLDER_REVISION = "e8725d6fa226"


@pytest.fixture
def database(tmp_path):
    with mariadb(tmp_path) as served:
        yield served


def contents(database):
    tables = database.sql(f"SHOW TABLES FROM {NAME}").split()
    return database.sql("CHECKSUM TABLE " + ", ".join(f"{NAME}.`{table}`" for table in tables))


def manifests(database, directory, namespace):
    found = [item for item in on_server(database, directory, 1) if item["kind"] != "KeystoneIdentityBackend"]
    for item in found:
        item["metadata"]["name" if item["kind"] == "Namespace" else "namespace"] = namespace
    return found


async def credentials(api, method, **body):
    login = await api.administrator()
    async with (
        aiohttp.ClientSession(headers={"X-Auth-Token": login.token}) as session,
        session.request(method, f"{await api.url()}/credentials", json=body or None) as response,
    ):
        assert response.ok
        return await response.json()


async def held(api, text):
    """Return the fields and Secrets that the report names, once it contains `text`."""

    def reported(obj):
        return holds("DatabaseReady", "False", "ExistingDatabase")(obj) and text in condition(obj, "DatabaseReady")[2]

    message = condition(await api.until(KEYSTONE, "keystone", reported), "DatabaseReady")[2]
    return set(re.findall(r"spec\.[\w.]+|keystone-credential-keys", message))


async def lose_and_restore_keys(api, keys):
    """The running pod reads and writes credentials throughout, with the keys that the backup has."""
    key = api.key("keystone-credential-keys")
    await api.client.delete(resources.SECRETS, key)
    await api.until(KEYSTONE, "keystone", holds("CredentialKeysReady", "False", "CredentialKeysLost"))
    user = (await api.administrator()).body["user"]["id"]
    await credentials(api, "POST", credential={"type": "totp", "blob": "MEANWHILE", "user_id": user})

    await api.client.create(resources.SECRETS, {"metadata": key._asdict(), "data": keys["data"]})
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    assert {item["blob"] for item in (await credentials(api, "GET"))["credentials"]} == {"GEZDGNBV", "MEANWHILE"}


async def test_database_is_untouched_until_the_manifest_matches_it(moorage_up, database, api):
    old, new = Cloud(api.client, "old"), Cloud(api.client, "new")
    documents = manifests(database, moorage_up.directory, "old")
    example.of_kind(documents, "Keystone")["spec"]["bootstrap"] |= ENDPOINTS
    await old.apply(documents)
    await old.until(KEYSTONE, "keystone", holds("Ready"))
    user = (await old.administrator()).body["user"]["id"]
    await credentials(old, "POST", credential={"type": "totp", "blob": "GEZDGNBV", "user_id": user})
    await old.client.delete(KEYSTONE, old.key("keystone"), propagation="Foreground")
    await old.gone(KEYSTONE, "keystone")
    head = database.sql(f"SELECT version_num FROM {NAME}.alembic_version WHERE version_num != 'c88cdce8f248'").strip()
    set_revision = f"UPDATE {NAME}.alembic_version SET version_num = '{{}}' WHERE version_num = '{{}}'"
    database.sql(set_revision.format(OLDER_REVISION, head))
    before = contents(database)

    documents = manifests(database, moorage_up.directory, "new")
    next(item for item in documents if item["metadata"]["name"] == "keystone-admin")["stringData"]["password"] = "other"
    await new.apply(documents)
    assert await held(new, "") == {
        "spec.image",
        *(f"spec.bootstrap.{field}" for field in (*ENDPOINTS, "adminPasswordSecretRef")),
        "keystone-credential-keys",
    }
    assert contents(database) == before

    database.sql(set_revision.format(head, OLDER_REVISION))
    keys = await old.client.get(resources.SECRETS, old.key("keystone-credential-keys"))
    await new.client.create(
        resources.SECRETS, {"metadata": new.key("keystone-credential-keys")._asdict(), "data": keys["data"]}
    )
    await new.client.patch(KEYSTONE, new.key("keystone"), {"spec": {"bootstrap": ENDPOINTS}})
    assert await held(new, "password") == {"spec.bootstrap.adminPasswordSecretRef"}
    await new.set_secret("keystone-admin", password=example.ADMIN_PASSWORD)
    await new.until(KEYSTONE, "keystone", holds("Ready"))
    assert [item["blob"] for item in (await credentials(new, "GET"))["credentials"]] == ["GEZDGNBV"]
    await lose_and_restore_keys(new, keys)
    assert set(database.sql(f"SELECT url FROM {NAME}.endpoint").split()) == set(ENDPOINTS.values())

    # An edit that points a running Keystone at another application's database, and then at an empty one.
    with mariadb(database.folder / "other") as other, mariadb(database.folder / "empty") as empty:
        other.sql(f"CREATE TABLE {NAME}.instances (id INT)")
        await new.client.patch(KEYSTONE, new.key("keystone"), {"spec": {"database": {"port": other.port}}})
        await held(new, "instances")

        await new.client.patch(KEYSTONE, new.key("keystone"), {"spec": {"database": {"port": empty.port}}})
        assert await held(new, f":{empty.port}") == {"spec.database"}
        assert empty.sql(f"SHOW TABLES FROM {NAME}").split() == []
        assert other.sql(f"SHOW TABLES FROM {NAME}").split() == ["instances"]
        assert (await new.administrator()).status == 201
