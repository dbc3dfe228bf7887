"""Keystone on a real PostgreSQL, from a wrong password to a login."""

import re
from collections.abc import Iterator

import pytest
from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, Cloud, condition, holds
from tests.e2e.databases.support import DB_SECRET, on_server
from tests.e2e.one_machine.machine import Machine
from tests.real.postgres import Postgres, postgres

from moorage.openstack.adoption.job import CONSENT

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def database(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Postgres]:
    """PostgreSQL with an empty database."""
    with postgres(tmp_path_factory.mktemp("postgres")) as served:
        yield served


async def test_wrong_password_is_reported_until_it_is_fixed(
    moorage_up: Machine, database: Postgres, api: Cloud
) -> None:
    """The status shows the server's error even before migration, and fixing the Secret is enough."""
    right = database.password
    documents = on_server(database, moorage_up.directory, 1)
    database.set_password("another")
    await api.apply(documents)
    stuck = await api.until(
        KEYSTONE, "keystone", lambda obj: "authentication failed" in condition(obj, "DatabaseReady")[2]
    )
    message = condition(stuck, "DatabaseReady")[2]
    assert f"database 127.0.0.1:{database.port}:" in message
    assert 'password authentication failed for user "keystone"' in message
    assert right not in message
    await api.set_secret(DB_SECRET, password="another")
    await api.until(KEYSTONE, "keystone", holds("DatabaseReady"))
    await api.ready(example.BACKEND)
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    assert (await api.administrator()).status == 201
    found = await api.login("leela", "leela")
    assert (found.status, found.body["user"]["name"]) == (201, "leela")
    assert database.sql("\\connect keystone\nSELECT count(*) FROM id_mapping") != "0\n"

    await api.set_secret(DB_SECRET, password="mistyped")
    held = await api.until(KEYSTONE, "keystone", holds("DatabaseReady", "False", "ChangeHeldBack"), 90)
    assert "password authentication failed" in held["status"]["heldChange"]["message"]

    await api.set_secret(DB_SECRET, password="another")
    await api.until(KEYSTONE, "keystone", holds("Ready"))


async def test_consent_covers_only_the_listed_changes(moorage_up, database, api):
    documents = on_server(database, moorage_up.directory, 1)
    await api.apply(documents)
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    await api.client.delete(KEYSTONE, api.key("keystone"), propagation="Foreground")
    await api.gone(KEYSTONE, "keystone")
    await api.set_secret("keystone-admin", password="replacement")
    keystone = example.of_kind(documents, "Keystone")

    async def consent_for(field):
        await api.apply([keystone])
        held = await api.until(KEYSTONE, "keystone", lambda obj: field in condition(obj, "DatabaseReady")[2])
        return {CONSENT: re.search(r"accept-\w+", condition(held, "DatabaseReady")[2])[0]}

    keystone["metadata"]["annotations"] = await consent_for("adminPasswordSecretRef")
    keystone["spec"]["bootstrap"]["adminEndpoint"] = "http://127.0.0.1:9/v3"
    keystone["metadata"]["annotations"] = await consent_for("adminEndpoint")
    await api.apply([keystone])
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    assert (await Cloud(api.client).login("admin", "replacement", domain="Default")).status == 201
