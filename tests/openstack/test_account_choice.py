"""The name and the password of a `clusterRef`'s account."""

import pytest
from tests.keystone.service import given

from moorage.core.meta import Key, owner_reference
from moorage.core.secret import SecretText
from moorage.openstack.database.sql_account import choose_account, own_name

MANAGED = {"clusterRef": {"name": "db"}, "database": "data", "secretRef": {"name": "keystone-db"}}
INSTANCE = given.keystone({"database": MANAGED}).instance
SERVICE = INSTANCE.owner._replace(key=Key("features", "keystone"))
OWN = own_name(INSTANCE.owner)


def user(cluster="db", owner=INSTANCE.owner, metadata=(), **spec):
    meta = {"name": "keystone", "uid": "u", "ownerReferences": [owner_reference(owner)], **dict(metadata)}
    return {"metadata": meta, "spec": {"mariaDbRef": {"name": cluster}, **spec}}


def test_name_never_changes():
    """Stored Users are recognized by it."""
    assert own_name(SERVICE) == own_name(SERVICE._replace(uid="restored")) == "keystone_83050f7c"


def test_names_are_distinct_and_short():
    keys = (Key("other", "keystone"), Key("features", "k" * 60 + "a"), Key("features", "k" * 60 + "b"))
    services = (SERVICE, SERVICE._replace(kind="Cinder"), *(SERVICE._replace(key=key) for key in keys))

    names = {own_name(service) for service in services}
    assert len(names) == len(services)
    assert max(map(len, names)) == 32


@pytest.mark.parametrize(
    ("live", "name"),
    [
        pytest.param(None, OWN, id="new"),
        pytest.param(user(), "keystone", id="earlier release"),
        pytest.param(user(name="identity"), "identity", id="other operator"),
        pytest.param(user(cluster="previous"), OWN, id="moving"),
        pytest.param(user(owner=INSTANCE.owner._replace(uid="other")), OWN, id="foreign"),
        pytest.param(user(metadata={"deletionTimestamp": given.NOW}), OWN, id="deleted"),
    ],
)
def test_only_the_current_user_keeps_its_account(live, name):
    assert choose_account(INSTANCE, None, live).name == name


@pytest.mark.parametrize("password", ["it's", "back\\slash", "café"])
def test_unusual_password_is_refused_unless_it_is_in_use(password):
    secret = given.secret("keystone-db", {"password": password})

    refused = choose_account(INSTANCE, secret, password_in_effect=SecretText("previous"))
    assert refused.password == SecretText("previous")
    assert "use only ASCII characters" in str(refused.fault)
    assert password not in str(refused.fault)

    assert choose_account(INSTANCE, secret, password_in_effect=SecretText(password)).fault is None


def test_new_password_loses_its_newline():
    secret = given.secret("keystone-db", {"password": 'p@ss/"w:rd\n'})

    account = choose_account(INSTANCE, secret, password_in_effect=SecretText("previous"))
    assert (account.password, account.fault) == (SecretText('p@ss/"w:rd'), None)
