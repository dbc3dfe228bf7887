"""The stand-in for mariadb-operator creates and drops what its objects stand for."""

import pytest
from tests.e2e.cloud import Cloud
from tests.keystone.service.harness import api_server
from tests.real import mariadb_operator as stand_in
from tests.real.mariadb import mariadb

from moorage.core.meta import Key, value_at
from moorage.kube.resources import SECRETS
from moorage.openstack.external.kinds import DATABASE, GRANT, USER

pytestmark = pytest.mark.e2e

KEY = Key("default", "shop")
SPECS = {
    DATABASE: {},
    USER: {"passwordSecretKeyRef": {"name": "shop", "key": "password"}},
    GRANT: {"privileges": ["ALL PRIVILEGES"], "database": "shop", "username": "shop"},
}
LEFT = "SHOW DATABASES LIKE 'shop'; SELECT User FROM user WHERE User = 'shop'; SELECT Db FROM db WHERE User = 'shop'"


async def test_deletion_drops_unless_the_policy_is_skip(tmp_path):
    async with api_server(tmp_path) as client:
        with mariadb(tmp_path / "db") as server:
            await stand_in.install(client)
            await client.create(SECRETS, {"metadata": KEY._asdict(), "stringData": {"password": "secret"}})

            for policy, left in (("Skip", ["shop"] * 3), ("Delete", [])):
                with stand_in.mariadb_operator(client, lambda _, text: server.sql(text)):
                    for kind, spec in SPECS.items():
                        common = {"mariaDbRef": {"name": "db"}, "cleanupPolicy": policy}
                        await client.create(kind, {"metadata": KEY._asdict(), "spec": {**common, **spec}})
                        await Cloud(client, KEY.namespace).until(kind, KEY.name, lambda item: value_at(item, "status"))
                assert server.sql(LEFT).split() == ["shop"] * 3

                for kind in SPECS:
                    await client.delete(kind, KEY)
                await stand_in.SqlControllers(client, lambda _, text: server.sql(text)).reconcile()

                assert server.sql(LEFT).split() == left
                assert not any([(await client.list(kind)).items for kind in SPECS])
