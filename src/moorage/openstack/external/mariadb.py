"""Have mariadb-operator create a service's database and account."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject, ResourceType, controlled_by, is_terminating, text_at
from moorage.core.secret import SecretText
from moorage.core.secret_data import secret_bytes
from moorage.openstack.database.sql_account import Account, account_of, own_name
from moorage.openstack.kinds import SECRET
from moorage.openstack.profile import ServiceInstance
from moorage.runtime.children import Ensure, Remove
from moorage.runtime.pipeline import Satisfied

from .feature import Feature, Need, Observed, unmet
from .kinds import DATABASE, GRANT, MARIADB, USER

SKIP_CLEANUP: Final = {"cleanupPolicy": "Skip"}
"""Without this, mariadb-operator drops the database, user or grant when its resource is deleted."""
PASSWORD_SECRET: Final = "sql-account"  # noqa: S105 - a name suffix
_WATCH_LABEL: Final = "k8s.mariadb.com/watch"
"""mariadb-operator applies a new password at once only from a Secret with this label."""
_USER_UID: Final = "moorage.internal/user-uid"
"""A recreated account has no privileges. A change of this annotation makes mariadb-operator apply the Grant again."""
_IMMUTABLE: Final = ("mariaDbRef", "name", "characterSet", "collate", "database", "table", "username")
"""The fields that we set and that mariadb-operator's webhook refuses to change."""
_MAX_CONNECTIONS: Final = 1000
"""mariadb-operator's default of 10 is less than the connection pool of one worker."""


def database_feature(instance: ServiceInstance, account: Account | None = None) -> Feature:
    """Ask for the database, and for the `account` once it has a password. The account's objects are always observed."""
    database = instance.database
    feature = Feature("DatabaseReady", "spec.database.clusterRef")
    if database.cluster_ref is None or database.secret_ref is None:
        return feature

    spec = {"name": database.database, "characterSet": "utf8mb4", "collate": "utf8mb4_general_ci", **SKIP_CLEANUP}
    needs = (
        Need(MARIADB, database.cluster_ref.name, "ClusterNotReady"),
        _sql_need(DATABASE, _manifest(instance, DATABASE, spec)),
        *(_account_needs(instance, account) if account else ()),
    )
    return replace(feature, needs=needs, observed=_account_objects(instance))


def leftover_account(instance: ServiceInstance, observed: Observed) -> str | None:
    """Name the static account that a service still has after a switch to dynamic credentials."""
    children = (observed.live.get((kind.kind, instance.name)) for kind in (USER, GRANT))
    return next((account_of(child) for child in children if child and controlled_by(child, instance.owner.uid)), None)


def stored_password(instance: ServiceInstance, observed: Observed) -> SecretText:
    """Return the password that mariadb-operator has been given, which is empty at first."""
    secret = observed.live.get((SECRET.kind, f"{instance.name}-{PASSWORD_SECRET}"))
    return SecretText(secret_bytes(secret or {}, "password").decode(errors="replace"))


def dynamic_feature(instance: ServiceInstance, leftover: str | None, *, in_use: bool) -> Feature:
    """Ask for the database alone, and remove the `leftover` account if Moorage created it and it is not `in_use`."""
    feature = database_feature(instance)

    if leftover is not None and in_use:
        why = "until no pod logs in with it"
    elif leftover is not None and leftover != own_name(instance.owner):
        why = (
            "because Moorage may not have created it. If nothing else uses it, check that User and Grant"
            f' "{instance.name}" have cleanupPolicy Skip, delete both, and then run DROP USER'
        )
    else:
        return replace(feature, unwanted=feature.observed)

    message = f'spec.database.credentialsMode is Dynamic, but the SQL account "{leftover}" stays {why}'
    return replace(feature, ready=Satisfied("DatabaseSynced", message))


def _account_objects(instance: ServiceInstance) -> tuple[tuple[ResourceType, str], ...]:
    return (GRANT, instance.name), (USER, instance.name), (SECRET, f"{instance.name}-{PASSWORD_SECRET}")


def _account_needs(instance: ServiceInstance, account: Account) -> Iterator[Need]:
    """Yield the password Secret, the User and the Grant that a database account needs.

    The User reads a copy of the password, because mariadb-operator would keep a trailing newline.
    """
    if account.password is None:
        return

    secret = instance.secret(PASSWORD_SECRET, {"password": account.password.reveal()})
    secret["metadata"]["labels"] |= {_WATCH_LABEL: ""}
    secret_name = secret["metadata"]["name"]
    yield Need(SECRET, secret_name, "WaitingForDatabase", secret, problem=lambda _: "")

    policy = {} if account.name == own_name(instance.owner) else SKIP_CLEANUP
    user = {
        "name": account.name,
        "passwordSecretKeyRef": {"name": secret_name, "key": "password"},
        "maxUserConnections": _MAX_CONNECTIONS,
    }
    yield _sql_need(USER, _manifest(instance, USER, {**user, **policy}))

    privileges = {"privileges": ["ALL PRIVILEGES"], "database": instance.database.database, "table": "*"}
    grant = _manifest(instance, GRANT, {**privileges, "username": account.name, **policy})
    if account.user_uid:
        grant["metadata"]["annotations"] = {_USER_UID: account.user_uid}
    yield _sql_need(GRANT, grant)


def _manifest(instance: ServiceInstance, kind: ResourceType, spec: JsonObject) -> JsonObject:
    cluster = instance.database.cluster_ref
    assert cluster is not None
    return {**instance.child(kind), "spec": {"mariaDbRef": {"name": cluster.name}, **spec}}


def _sql_need(kind: ResourceType, manifest: JsonObject) -> Need:
    def problem(live: JsonObject) -> str:
        if is_terminating(live) or _identity(live) != _identity(manifest):
            return "is being replaced; if this lasts, check that mariadb-operator can reach the previous server"
        return unmet()(live)

    return Need(kind, manifest["metadata"]["name"], "WaitingForDatabase", manifest, problem, _update)


def _update(desired: Ensure, live: JsonObject) -> tuple[Ensure | Remove, ...]:
    """Keep the immutable fields of a child, or replace it if it stands for something else, such as another server."""
    if is_terminating(live):
        return ()

    spec = {name: value for name, value in desired.manifest["spec"].items() if name not in _IMMUTABLE}
    spec |= {name: value for name, value in live["spec"].items() if name in _IMMUTABLE}
    if _identity(live) == _identity(desired.manifest):
        return (Ensure(desired.resource, {**desired.manifest, "spec": spec}),)

    # The running pods use the previous server until they are replaced, so nothing there may be dropped or changed.
    released = {**desired.manifest, "spec": {**live["spec"], **SKIP_CLEANUP}}
    return Ensure(desired.resource, released), Remove(desired.resource, live)


def _identity(child: JsonObject) -> tuple[str, ...]:
    """The server, and the names on it, that a Database, User or Grant stands for."""
    return (
        text_at(child, "spec", "mariaDbRef", "name"),
        text_at(child, "spec", "name") or child["metadata"]["name"],
        text_at(child, "spec", "database"),
        text_at(child, "spec", "username"),
    )
